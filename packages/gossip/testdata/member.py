"""A minimal cluster member, written from gossip.proto with only the standard library.

Usage: python3 member.py <host:port of a seed>

Joins the unencrypted cluster "dnd" and answers pings until standard input is closed. Whenever it
learns of a new member, it prints the names and metadata of all members as one line of JSON.
"""

import json
import select
import socket
import sys
import time
from collections import defaultdict
from enum import IntEnum

CLUSTER = "dnd"
MEMBER_ID = "5" * 32
MEMBER_NAME = "python"
MEMBER_STATE_ALIVE = 1

# The magic byte, protocol revision 5, and no encryption.
DATAGRAM_HEADER = bytes([0xDD, 5, 0])
MAX_DATAGRAM_BYTES = 1200

# The protobuf wire types that gossip.proto uses.
VARINT = 0
LENGTH_DELIMITED = 2
FIXED32 = 5


# Field numbers from gossip.proto.
class Packet(IntEnum):
    CLUSTER = 1
    SENDER = 2
    INCARNATION = 3
    REQUEST_STATE = 5
    PING = 7
    ACK = 8
    UPDATES = 12
    JOIN = 14


class Ping(IntEnum):
    SEQUENCE = 1


class Ack(IntEnum):
    SEQUENCE = 1
    TIME_MS = 2


class MemberUpdate(IntEnum):
    ID = 1
    INCARNATION = 3
    STARTED_AT_US = 4
    STATE = 5
    ADDRESS = 6
    NAME = 7
    METADATA = 8


def encode_varint(number):
    data = bytearray()
    while number > 0x7F:
        data.append(number & 0x7F | 0x80)
        number >>= 7
    data.append(number)
    return bytes(data)


def decode_varint(data, offset):
    """Returns the number at the offset, and the offset after it."""
    number = 0
    shift = 0
    while True:
        byte = data[offset]
        offset += 1
        number |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return number, offset


def encode(fields):
    """Encodes a dict from field numbers to integers, booleans, strings or encoded messages."""
    data = b""
    for number, value in fields.items():
        if isinstance(value, int):
            data += encode_varint(number << 3 | VARINT) + encode_varint(value)
        else:
            payload = value.encode() if isinstance(value, str) else value
            data += encode_varint(number << 3 | LENGTH_DELIMITED)
            data += encode_varint(len(payload)) + payload
    return data


def decode(data):
    """Returns a dict from each field number to the list of that field's values."""
    fields = defaultdict(list)
    offset = 0
    while offset < len(data):
        tag, offset = decode_varint(data, offset)
        number, wire_type = tag >> 3, tag & 7

        if wire_type == VARINT:
            value, offset = decode_varint(data, offset)
        elif wire_type == FIXED32:
            value, offset = data[offset : offset + 4], offset + 4
        else:
            size, offset = decode_varint(data, offset)
            value, offset = data[offset : offset + size], offset + size

        fields[number].append(value)
    return fields


def string_field(fields, number):
    """Returns a string field, which protobuf omits when it is empty."""
    values = fields[number]
    return values[-1].decode() if values else ""


class Member:
    def __init__(self):
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.started_at_us = time.time_ns() // 1000
        self.peers = {}

    def join(self, seed):
        ping = encode({Ping.SEQUENCE: 1})
        self.send(seed, {Packet.PING: ping, Packet.JOIN: True, Packet.REQUEST_STATE: True})

    def receive(self):
        datagram, source = self.socket.recvfrom(MAX_DATAGRAM_BYTES)
        if not datagram.startswith(DATAGRAM_HEADER):
            return

        packet = decode(datagram[len(DATAGRAM_HEADER) :])
        self.record_peers([decode(update) for update in packet[Packet.UPDATES]])

        for ping in packet[Packet.PING]:
            (sequence,) = decode(ping)[Ping.SEQUENCE]
            ack = encode({Ack.SEQUENCE: sequence, Ack.TIME_MS: time.time_ns() // 1_000_000})
            self.send(source, {Packet.ACK: ack})

    def record_peers(self, updates):
        previous_count = len(self.peers)
        for update in updates:
            member_id = string_field(update, MemberUpdate.ID)
            if member_id != MEMBER_ID:
                self.peers[member_id] = {
                    "name": string_field(update, MemberUpdate.NAME),
                    "metadata": string_field(update, MemberUpdate.METADATA),
                }

        if len(self.peers) > previous_count:
            print(json.dumps(list(self.peers.values())), flush=True)

    def send(self, destination, fields):
        """Sends a packet. It always carries this member's state, whether requested or not."""
        host, port = self.socket.getsockname()
        own_update = {
            MemberUpdate.ID: MEMBER_ID,
            MemberUpdate.INCARNATION: self.started_at_us,
            MemberUpdate.STARTED_AT_US: self.started_at_us,
            MemberUpdate.STATE: MEMBER_STATE_ALIVE,
            MemberUpdate.ADDRESS: f"{host}:{port}",
            MemberUpdate.NAME: MEMBER_NAME,
        }
        packet = {
            Packet.CLUSTER: CLUSTER,
            Packet.SENDER: MEMBER_ID,
            Packet.INCARNATION: self.started_at_us,
            Packet.UPDATES: encode(own_update),
            **fields,
        }
        self.socket.sendto(DATAGRAM_HEADER + encode(packet), destination)


def main():
    seed_host, seed_port = sys.argv[1].split(":")
    member = Member()
    member.join((seed_host, int(seed_port)))

    while True:
        readable, _, _ = select.select([member.socket, sys.stdin], [], [])
        if sys.stdin in readable:
            return
        member.receive()


if __name__ == "__main__":
    main()
