#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Records the daemon's commonly used functions, which scripts/build places side by side.

Start it as `Benchmarks/run hot-functions`, on x86-64. It sets a one-time breakpoint on every function of the daemon,
does everyday work on one node and the exercises of the long run on three, and writes patterns for the functions that ran.
"""

import contextlib
import ctypes
import lzma
import os
import platform
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

# It prepares the environment and the import path of `workload`.
import long_run  # noqa: F401
from measuring import BINARIES, DIRECTORY, IMAGE, Node, eventually, run
from network import put, sleeper
from workload import EXERCISES, Site, Turn

OUTPUT = Path("Sources/Executables/hot-functions.xz")
# One pattern may match this much unused code, which keeps the list short.
UNUSED_BYTES_MAX = 256
TRACEME, PEEKUSER, POKEUSER, CONT, SETOPTIONS, SEIZE = 0, 3, 6, 7, 0x4200, 0x4206
TRACE_THREADS, KILL_ON_EXIT, WAIT_FOR_THREADS = 0x8, 0x100000, 0x40000000
INSTRUCTION_POINTER, BREAKPOINT = 128, 0xCC
# This function makes the kernel load the program's code again, which would remove every breakpoint.
RELEASE_FUNCTION, RETURN_ZERO = "hm_release_program_pages", b"\x31\xc0\xc3"

ptrace = ctypes.CDLL(None).ptrace
ptrace.argtypes, ptrace.restype = [ctypes.c_long] * 4, ctypes.c_long


class Function(NamedTuple):
    name: str
    address: int
    size: int


def functions_of(program: str) -> list[Function]:
    """Sorted by name. Symbols without a size may be data, and a breakpoint would change it."""
    lines = (line.split() for line in run("nm", "--defined-only", "--print-size", program).splitlines())
    found = (Function(w[3], int(w[0], 16), int(w[1], 16)) for w in lines if len(w) == 4 and w[2] in "tTW")
    return sorted(one for one in found if one.size)


class Tracer:
    """Collects the addresses of the functions that one process runs."""

    def __init__(self, functions: list[Function]) -> None:
        self.release: int = next(one.address for one in functions if one.name == RELEASE_FUNCTION)
        self.addresses: set[int] = {one.address for one in functions} - {self.release}
        self.first: int = min(one.address for one in functions)
        self.reached: set[int] = set()
        self.pid: int = 0
        self.base: int = 0
        self.patched: bytearray = bytearray()

    def start(self, command: list[str]) -> None:
        """Runs the program until it ends."""
        with open(f"{DIRECTORY}/daemon.log", "wb") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=lambda: ptrace(TRACEME, 0, 0, 0))
        os.waitpid(process.pid, 0)
        ptrace(SETOPTIONS, process.pid, 0, TRACE_THREADS | KILL_ON_EXIT)
        self.follow(process.pid)

    def attach(self, pid: int) -> set[int]:
        """The same for a program that is running."""
        seized: set[str] = set()
        while threads := set(os.listdir(f"/proc/{pid}/task")) - seized:
            for thread in threads:
                ptrace(SEIZE, int(thread), 0, TRACE_THREADS | KILL_ON_EXIT)
            seized |= threads
        self.follow(pid)
        return self.reached

    def take(self) -> set[int]:
        """Returns what has run since the last call, and sets all breakpoints again."""
        with open(f"/proc/{self.pid}/mem", "r+b", buffering=0) as memory:
            os.pwrite(memory.fileno(), self.patched, self.base + self.first)
        reached, self.reached = self.reached, set()
        return reached

    def follow(self, pid: int) -> None:
        self.pid, self.base = pid, int(Path(f"/proc/{pid}/maps").read_text().split("-")[0], 16)
        base, first = self.base, self.first
        with open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
            code = os.pread(memory.fileno(), max(self.addresses) + 1 - first, base + first)
            self.patched = bytearray(code)
            for address in self.addresses:
                self.patched[address - first] = BREAKPOINT
            self.patched[self.release - first : self.release - first + len(RETURN_ZERO)] = RETURN_ZERO
            self.take()
            ptrace(CONT, pid, 0, 0)
            while True:
                # __WNOTHREAD leaves the children of this script's other threads alone.
                try:
                    thread, status = os.waitpid(-1, WAIT_FOR_THREADS | 0x20000000)
                except ChildProcessError:
                    return
                if not os.WIFSTOPPED(status):
                    continue
                number, is_new_thread = os.WSTOPSIG(status), status >> 16
                address = ptrace(PEEKUSER, thread, INSTRUCTION_POINTER, 0) - 1 - base
                if number == signal.SIGTRAP and not is_new_thread and address in self.addresses:
                    self.reached.add(address)
                    os.pwrite(memory.fileno(), code[address - first : address - first + 1], base + address)
                    ptrace(POKEUSER, thread, INSTRUCTION_POINTER, base + address)
                ptrace(CONT, thread, 0, 0 if number in (signal.SIGTRAP, signal.SIGSTOP) else number)


def work(node: Node, tracer: Tracer) -> list[set[int]]:
    """The functions of each kind of work, the most frequent kind first. The daemon unmaps its code after the start."""
    eventually("the node is ready", node.is_ready)
    time.sleep(2)
    start = tracer.take()
    node.import_image()
    images = tracer.take()
    node.run("deploy", "web", "--image", IMAGE, "--replicas", "12", "--port", "8000:8080", "--health-tcp", "8080")
    with ThreadPoolExecutor(8) as clients:
        list(clients.map(lambda number: put(node, f"app-{number}", [sleeper("web", number % 2)]), range(16)))
    node.running("app-15", 1)
    node.run("ps")
    deploys = tracer.take()
    node.run("app", "update", "web", "--env", "RELEASE=2", "--update-parallelism", "0")
    for command in ("status", "app ls", "image ls", "logs web", "exec web.1 -- true"):
        node.run(*command.split())
    time.sleep(3)
    commands = tracer.take()
    # The slowest periodic work runs every 30 s.
    time.sleep(31)
    idle = tracer.take()
    node.run("app", "delete", "web", "--yes")
    commands |= tracer.take()
    run("ip", "link", "add", "uplink", "type", "veth")
    run("ip", "address", "add", "198.18.9.1/24", "dev", "uplink")
    run("ip", "link", "set", "uplink", "up")
    node.run("cluster", "init", "--advertise", "198.18.9.1")
    time.sleep(5)
    return [idle, deploys & images, images, deploys, commands, start, tracer.reached]


def used_in_cluster(functions: list[Function]) -> set[int]:
    # The tracers end when the site has stopped its nodes.
    with ThreadPoolExecutor(3) as tracers, contextlib.ExitStack() as stack:
        site = Site(stack)
        traces = [tracers.submit(Tracer(functions).attach, node.process.pid) for node in site.nodes]
        for number, exercise in enumerate(EXERCISES):
            with Turn(site, site[number % 3], f"{exercise.__name__}{number}") as turn:
                exercise(turn)
    return set().union(*(each.result() for each in traces))


def patterns(functions: list[Function], used: set[int], length: int = 0) -> Iterator[str]:
    """Short prefixes that match the used ones of functions whose names are the same up to `length`."""
    if not any(one.address in used for one in functions):
        return
    if length > 0 and sum(one.size for one in functions if one.address not in used) <= UNUSED_BYTES_MAX:
        yield functions[0].name[:length] + "*"
        return
    length = max(length, len(os.path.commonprefix([functions[0].name, functions[-1].name])))
    for letter, group in groupby(functions, lambda one: one.name[length : length + 1]):
        if letter:
            yield from patterns(list(group), used, length + 1)
        elif any(one.address in used for one in group):
            yield functions[0].name


def main() -> None:
    if platform.machine() != "x86_64":
        sys.exit("error: the breakpoints need x86-64\nhint: the profile from there serves other CPUs too")
    program, node = f"{BINARIES}/hivemindd", Node(f"{DIRECTORY}/s")
    functions = functions_of(program)
    command = [program, "daemon", "--data-dir", f"{DIRECTORY}/d", "--socket", node.socket, "--node-name", "bench"]
    tracer = Tracer(functions)
    with ThreadPoolExecutor(1) as thread:
        traced = thread.submit(tracer.start, command)
        try:
            groups = work(node, tracer)
        finally:
            if tracer.pid:
                os.kill(tracer.pid, signal.SIGKILL)
        traced.result()
    lines: list[str] = []
    placed: set[int] = set()
    for group in [*groups, used_in_cluster(functions)]:
        # The linker keeps a function's first place, so a later pattern may match it at no cost.
        left = [one for one in functions if one.address not in placed]
        lines += [f"{each}\n" for each in patterns(left, group)]
        placed |= group
    OUTPUT.write_bytes(lzma.compress("".join(lines).encode()))
    print(f"{len(placed):,} of {len(functions):,} functions ran; wrote {OUTPUT}")


if __name__ == "__main__":
    main()
