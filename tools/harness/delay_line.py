"""Creates a TAP device that returns each frame after a delay: delay_line.py <device> <delay in ms>.

Many kernels lack netem, and Node.js cannot make the ioctl call. The program prints a line once the
device exists, and exits when its standard input is closed, which removes the device.
"""

import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TAP = 0x0002
IFF_NO_PI = 0x1000
MAX_FRAME_BYTES = 65536

device, delay_seconds = sys.argv[1], float(sys.argv[2]) / 1000
tap = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", device.encode(), IFF_TAP | IFF_NO_PI))
print("created", flush=True)

in_flight = collections.deque()
while True:
    timeout = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
    readable, _, _ = select.select([tap, sys.stdin], [], [], timeout)
    if sys.stdin in readable:
        break
    if tap in readable:
        in_flight.append((time.monotonic() + delay_seconds, os.read(tap, MAX_FRAME_BYTES)))

    while in_flight and in_flight[0][0] <= time.monotonic():
        os.write(tap, in_flight.popleft()[1])
