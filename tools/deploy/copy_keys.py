# Copies the keys of one Redis server, Redis Cluster or dnd cluster to another:
#
#     python3 copy_keys.py <source URL> <target URL>
#
# packages/docs/redis_migration.md describes its limits and its exit codes.
import sys
from collections import Counter
from redis import Redis, RedisCluster, RedisError

class Database:
    def __init__(self, url, name="db0"):
        node = Redis.from_url(url)
        node.connection_pool.connection_kwargs["db"] = int(name[2:])  # Overrides the URL's.
        info = node.info()
        self.primaries, self.primary_of = [node], lambda key: node
        if info.get("cluster_enabled"):
            if name != "db0":
                sys.exit(f"Cannot copy {name}: with a cluster, only db0 is supported")
            cluster = RedisCluster.from_url(url, require_full_coverage=True)
            connect = cluster.get_redis_connection
            self.primaries = [connect(primary) for primary in cluster.get_primaries()]
            self.primary_of = lambda key: connect(cluster.get_node_from_key(key))
        elif info["role"] != "master":
            sys.exit("Cannot copy: a replica may lack keys, so use its primary")

    def count(self, field="keys"):
        totals = Counter()
        for primary in self.primaries:
            totals += {name: db.get(field, 0) for name, db in primary.info("keyspace").items()}
        return totals

    def evictions(self):
        return sum(primary.info().get("evicted_keys", 0) for primary in self.primaries)

def copy(key, source, target, fields_may_expire):
    kind, expiry = source.pipeline().type(key).pexpiretime(key).execute()
    write = target.pipeline()
    if kind == b"string" and (value := source.get(key)) is not None:
        write.set(key, value)
    elif kind == b"hash" and (fields := source.hgetall(key)):
        field_ttls = ("HPTTL", key, "FIELDS", len(fields), *fields)
        if fields_may_expire and set(source.execute_command(*field_ttls)) != {-1}:
            return False
        write.hset(key, mapping=fields)
    elif kind == b"set" and (members := source.smembers(key)):
        write.sadd(key, *members)
    elif kind == b"zset" and (scores := source.zrange(key, 0, -1, withscores=True)):
        write.zadd(key, dict(scores))
    elif kind not in (b"string", b"hash", b"set", b"zset", b"none"):
        return False
    if expiry > 0:
        write.pexpireat(key, expiry)
    write.execute()
    return True

names, used = (Database(url).count().keys() for url in sys.argv[1:])
if names & used:
    sys.exit(f"Cannot copy: the target already has keys in {', '.join(names & used)}")

pairs = {name: [Database(url, name) for url in sys.argv[1:]] for name in names}
skipped = 0
for name, (source, target) in pairs.items():
    evictions = target.evictions()
    fields_may_expire = name in source.count("subexpiry") + source.count("keys_with_volatile_items")
    keys = {key for primary in source.primaries for key in primary.scan_iter(count=1000)}
    for key in keys:
        try:
            if not copy(key, source.primary_of(key), target.primary_of(key), fields_may_expire):
                print("Skipped", name, key)
                skipped += 1
        except RedisError as error:  # Its message starts with the whole value.
            sys.exit(f"Cannot copy {name} {key}: {str(error).split('caused error: ')[-1]}")

    if target.evictions() > evictions:
        sys.exit("Cannot copy: the target has evicted keys, so raise its maxmemory")
    total = Database(sys.argv[1], name).count()[name]
    if total > len(keys):
        sys.exit(f"Found {len(keys)} of the {total} keys in {name}: stop all writers and resharding")
    print(f"Found {len(keys)} keys in {name}")

print(f"{skipped} of them could not be copied" if skipped else "All were copied")
sys.exit(3 if skipped else 0)
