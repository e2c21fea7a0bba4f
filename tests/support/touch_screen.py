"""A touch screen made with uinput. It runs in the guest of ``kiosk_vm.py``, and takes its size.

Each line in the pipe /run/touch is a gesture, with "x y to_x to_y" for each finger. A line in
/run/touched says that it is over. The constants are from linux/uinput.h and input-event-codes.h.
"""

import fcntl
import os
import struct
import sys
import time

SET_EVBIT, SET_KEYBIT, SET_ABSBIT, SET_PROPBIT = 0x40045564, 0x40045565, 0x40045567, 0x4004556E
DEV_CREATE, PROP_DIRECT, BUS_USB = 0x5501, 1, 3
SYN, KEY, ABS, BTN_TOUCH = 0, 1, 3, 0x14A
X, Y, SLOT, FINGER_X, FINGER_Y, TRACKING_ID = 0, 1, 0x2F, 0x35, 0x36, 0x39
STEPS = 8


def create_device(width, height):
    device = os.open("/dev/uinput", os.O_WRONLY)
    limits = {X: width, Y: height, FINGER_X: width, FINGER_Y: height, SLOT: 9, TRACKING_ID: 65535}
    bits = [(SET_EVBIT, KEY), (SET_EVBIT, ABS), (SET_KEYBIT, BTN_TOUCH), (SET_PROPBIT, PROP_DIRECT)]
    for request, bit in bits + [(SET_ABSBIT, axis) for axis in limits]:
        fcntl.ioctl(device, request, bit)
    ranges = [limits.get(axis, 0) for axis in range(4 * 64)]
    os.write(device, struct.pack("80s4HI256i", b"Touch screen", BUS_USB, 1, 1, 1, 0, *ranges))
    fcntl.ioctl(device, DEV_CREATE)
    return device


def send(device, events):
    os.write(device, b"".join(struct.pack("llHHi", 0, 0, *e) for e in [*events, (SYN, 0, 0)]))


def perform(device, fingers):
    is_tap = all(finger[:2] == finger[2:] for finger in fingers)
    for step in range(1 if is_tap else STEPS + 1):
        events = [(KEY, BTN_TOUCH, 1)]
        for slot, (x, y, to_x, to_y) in enumerate(fingers):
            events += [(ABS, SLOT, slot), (ABS, TRACKING_ID, slot)]
            events.append((ABS, FINGER_X, x + (to_x - x) * step // STEPS))
            events.append((ABS, FINGER_Y, y + (to_y - y) * step // STEPS))
        send(device, events)
        time.sleep(0.02)
    events = [(KEY, BTN_TOUCH, 0)]
    for slot in range(len(fingers)):
        events += [(ABS, SLOT, slot), (ABS, TRACKING_ID, -1)]
    send(device, events)


def main():
    device = create_device(*map(int, sys.argv[1:]))
    os.mkfifo("/run/touched")
    os.mkfifo("/run/touch")
    done = os.open("/run/touched", os.O_RDWR)
    for line in os.fdopen(os.open("/run/touch", os.O_RDWR)):
        numbers = list(map(int, line.split()))
        perform(device, [numbers[at : at + 4] for at in range(0, len(numbers), 4)])
        os.write(done, b"\n")


if __name__ == "__main__":
    main()
