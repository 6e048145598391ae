# SPDX-License-Identifier: Apache-2.0
"""Ports and subnets that no other test process on this machine uses.

A reservation is an abstract Unix socket. The kernel gives its name to one process, and frees it when that process ends.
"""

import contextlib
import random
import socket
import subprocess
import threading

# Below the range that the kernel gives to outgoing connections and to port 0, and above the ports that Chromium blocks.
PORTS = range(10_100, 30_000)
PORTS_PER_BLOCK = 100
RANDOM = random.SystemRandom()
HELD = []
LOCK = threading.Lock()


def reserve(kind, numbers):
    """Reserves one of the numbers until this process ends. Reservation.swift uses the same names."""
    for number in RANDOM.sample(numbers, len(numbers)):
        holder = socket.socket(socket.AF_UNIX)
        try:
            holder.bind(f"\0hivemind-test/{kind}/{number}")
        except OSError:
            holder.close()
        else:
            HELD.append(holder)
            return number
    raise AssertionError(f"other test runs have reserved every {kind}")


def reserved_ports():
    while True:
        first = reserve("port block", PORTS[::PORTS_PER_BLOCK])
        yield from range(first, first + PORTS_PER_BLOCK)


UNUSED_PORTS = reserved_ports()


def free_port():
    """A port that stays reserved while its server starts, stops and starts again. No port is returned twice."""
    while True:
        # The probe finds the ports of programs that are not tests.
        with LOCK, socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("", port := next(UNUSED_PORTS)))
            return port


def free_subnet():
    """The first three bytes of a /24, for `hivemind dev cluster up --network`."""
    routes = subprocess.check_output(["ip", "-4", "route"], text=True)
    unused = [number for number in range(10, 201) if f"198.18.{number}." not in routes]
    return f"198.18.{reserve('subnet', unused)}"
