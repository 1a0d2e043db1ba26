"""Runs commands with redis-py's cluster client, each in a thread, as a web server would.

The argument has the client's options. Each line of input is a request, and each line of output a
response. All of them are JSON.
"""

import json
import socket
import sys
import threading

from redis.cluster import RedisCluster

# redis-py replaces "localhost", and no other name, with its address. The test of certificates has
# no other name that resolves everywhere.
socket.gethostbyname = lambda name: name

client = RedisCluster(**json.loads(sys.argv[1]))
output_lock = threading.Lock()


def run(request):
    try:
        response = {"reply": client.execute_command(*request["command"])}
    except Exception as error:
        response = {"error": f"{type(error).__name__}: {error}"}

    with output_lock:
        print(json.dumps({"id": request["id"], **response}, default=bytes.decode), flush=True)


for line in sys.stdin:
    threading.Thread(target=run, args=[json.loads(line)], daemon=True).start()
