# A three-node cluster on one machine, for evaluation:
#
#     docker compose -f tools/deploy/compose.yaml up --build
#     curl -X POST localhost:6001/kv/user1 -d '{"name": "Jack"}'
#     curl localhost:6002/kv/user1
#     redis-cli -p 6381 incr visits
#     redis-cli -c -p 7381 incr visits    # as a Redis Cluster client
#
# On a host without IPv4, build the image as the Dockerfile describes, and omit --build. If the host
# lacks even 127.0.0.1, set LOOPBACK=[::1], and use `redis-cli -h ::1`. The containers reach each
# other on Docker's private network, which needs no IPv4 address on the host.
#
# The Redis Cluster map lists the published ports, for clients on the host. For a client in another
# container, remove DND_REDIS_CLUSTER_ADVERTISE, and connect to node1:7379.

name: dnd

x-image: &image
  image: ${NODE_IMAGE:-dnd}
  build:
    context: ../..
    dockerfile: tools/deploy/Dockerfile

x-node: &node
  <<: *image
  # A node exits with code 0 after `dnd leave`, and with code 2 whenever it is started again. Docker
  # cannot exempt an exit code from restarts, so their number is limited instead.
  restart: on-failure:5
  stop_grace_period: 20s
  environment: &environment
    DND_SEEDS: node1:5000,node2:5000,node3:5000
    DND_REDIS_PORT: "6379"
    DND_REDIS_CLUSTER_PORT: "7379"
    # The containers have no memory limit, so each would otherwise plan with the whole machine.
    DND_CACHE_SIZE: 128MiB
    # Runs without encryption or authentication. Only these containers share the network, and the
    # ports below are published on the loopback interface only.
    DND_INSECURE: "1"

services:
  node1:
    <<: *node
    hostname: node1
    environment:
      <<: *environment
      DND_REDIS_CLUSTER_ADVERTISE: "${LOOPBACK:-127.0.0.1}:7381"
    ports:
      [
        "${LOOPBACK:-127.0.0.1}:6001:6000",
        "${LOOPBACK:-127.0.0.1}:6081:6080",
        "${LOOPBACK:-127.0.0.1}:6381:6379",
        "${LOOPBACK:-127.0.0.1}:7381:7379",
      ]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *environment
      DND_REDIS_CLUSTER_ADVERTISE: "${LOOPBACK:-127.0.0.1}:7382"
    ports:
      [
        "${LOOPBACK:-127.0.0.1}:6002:6000",
        "${LOOPBACK:-127.0.0.1}:6082:6080",
        "${LOOPBACK:-127.0.0.1}:6382:6379",
        "${LOOPBACK:-127.0.0.1}:7382:7379",
      ]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *environment
      DND_REDIS_CLUSTER_ADVERTISE: "${LOOPBACK:-127.0.0.1}:7383"
    ports:
      [
        "${LOOPBACK:-127.0.0.1}:6003:6000",
        "${LOOPBACK:-127.0.0.1}:6083:6080",
        "${LOOPBACK:-127.0.0.1}:6383:6379",
        "${LOOPBACK:-127.0.0.1}:7383:7379",
      ]
    volumes: ["node3:/data"]
  # Founds the cluster at the first start, and exits. At later starts, it changes nothing.
  init:
    <<: *image
    command: [init, --expect, "3", --timeout, 5m, --url, "http://node1:6080"]
    depends_on: [node1, node2, node3]
    restart: on-failure:5
    healthcheck: { disable: true }

volumes:
  node1:
  node2:
  node3:
