#!/usr/bin/env python3
"""Reads one key from the peer port of a dnd node and writes its value to standard output.

    pip install grpcio-tools
    python3 read_key.py localhost:5000 user1

The program uses only the published .proto files and the transport described in SPEC.md. It reads
the local replica of a single node, over an unencrypted connection. Applications should use the HTTP
API instead, which routes each key to its replicas.

Exit codes: 0 if the key has a value, 1 if it has none, and 2 if the read failed.
"""

import argparse
import binascii
import http.client
import importlib
import importlib.util
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from urllib.parse import quote

PROTO_ROOT = Path(__file__).resolve().parent.parent / "proto"
TIMEOUT_SECONDS = 10

EXIT_NOT_FOUND = 1
EXIT_FAILED = 2


class ReadError(Exception):
    """The node refused the request, or cannot say whether the key exists."""


def load_schema():
    """Compiles the .proto files and returns the module generated for peer.proto."""
    has_grpc_tools = importlib.util.find_spec("grpc_tools") is not None
    protoc = [sys.executable, "-m", "grpc_tools.protoc"] if has_grpc_tools else ["protoc"]

    with tempfile.TemporaryDirectory() as output:
        options = [f"--proto_path={PROTO_ROOT}", f"--python_out={output}"]
        subprocess.run([*protoc, *options, "dnd/v1/entry.proto", "dnd/v1/peer.proto"], check=True)
        sys.path.insert(0, output)
        return importlib.import_module("dnd.v1.peer_pb2")


class PeerClient:
    """Calls dnd.v1.PeerService on one node."""

    def __init__(self, schema, address, cluster):
        self.schema = schema
        self.address = address
        self.headers = {
            "Content-Type": "application/protobuf",
            # These are the characters that JavaScript's encodeURIComponent leaves unescaped.
            "Dnd-Cluster": quote(cluster, safe="!'()*"),
        }

    def discover_node_id(self):
        """Learns the id for the Dnd-To header from the error that its absence causes."""
        _, body = self._post("Read", self.schema.ReadRequest())
        error = self.schema.RpcError.FromString(body)
        if error.code != "wrong-node":
            raise ReadError(f"{error.code}: {error.message}")
        self.headers["Dnd-To"] = error.node_id

    def read(self, key):
        """Returns the node's ReadResponse for one key."""
        request = self.schema.ReadRequest(keys=[key])
        status, body = self._post("Read", request)
        if status != 200:
            error = self.schema.RpcError.FromString(body)
            raise ReadError(f"{error.code}: {error.message}")
        return self.schema.ReadResponse.FromString(body)

    def _post(self, rpc_name, request):
        connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)
        try:
            path = f"/dnd.v1.PeerService/{rpc_name}"
            connection.request("POST", path, request.SerializeToString(), self.headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()


def partition_of(key):
    crc = binascii.crc_hqx(key.removeprefix("redis/0/").encode(), 0)
    return (crc & 16383) >> 4


def contains_partition(partition_set, partition):
    bitmap = int.from_bytes(partition_set, "little")
    return (bitmap >> partition) & 1 == 1


def live_value(entry):
    """Returns the value of an entry, or None if the entry is a tombstone or has expired."""
    has_expired = entry.HasField("expires_at") and entry.expires_at <= time.time() * 1000
    if has_expired or not entry.HasField("value"):
        return None
    return entry.value


def read_value(address, cluster, key):
    """Returns the value of a key on one node, or None if the key has no value."""
    client = PeerClient(load_schema(), address, cluster)
    client.discover_node_id()
    response = client.read(key)
    if response.entries:
        return live_value(response.entries[0])

    if key not in response.absent_keys:
        raise ReadError("the response says nothing about the key")

    # Only an in-sync replica can confirm that a key is absent.
    partition = partition_of(key)
    if not contains_partition(response.status.in_sync_partitions, partition):
        raise ReadError(f"the node is not an in-sync replica of partition {partition}")
    return None


def main():
    parser = argparse.ArgumentParser(description="Reads one key from the peer port of a dnd node.")
    parser.add_argument("address", help="the host and peer port of the node, e.g. localhost:5000")
    parser.add_argument("key", help="the key to read")
    parser.add_argument("--cluster", default="dnd", help="the name of the cluster (default: dnd)")
    arguments = parser.parse_args()

    try:
        value = read_value(arguments.address, arguments.cluster, arguments.key)
    except Exception as error:
        # An uncaught exception would exit with code 1, which means that the key was not found.
        print(f"Cannot read {arguments.key!r} from {arguments.address}: {error}", file=sys.stderr)
        return EXIT_FAILED

    if value is None:
        print(f"Key {arguments.key!r} was not found", file=sys.stderr)
        return EXIT_NOT_FOUND

    sys.stdout.buffer.write(value)
    return 0


if __name__ == "__main__":
    sys.exit(main())
