#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""A load test of event streams over SSE and WebSocket. Start it as `Benchmarks/run streams`.

It fails if a client misses an event, gets one twice or out of order, or loses its connection.
"""

import asyncio
import json
import os
import resource
import statistics
import struct
import sys
import time
from collections.abc import AsyncIterator

from measuring import Node, begin_table, row, single_node

# A node allows 512 streams.
STREAMS = int(os.environ.get("STREAMS", "500"))
EVENTS = int(os.environ.get("EVENTS", "100"))
TURNS = int(os.environ.get("TURNS", "3"))
# A WebSocket may send 50 messages in a burst.
MESSAGES = 10
DEADLINE_SECONDS = 280
Figures = dict[tuple[str, str], float]


class EventClient:
    """Follows the changes of configs over SSE."""

    name, path, headers, status = "SSE", "/api/realtime/events", "", b"200"

    async def open(self, node: Node) -> None:
        self.reader, self.writer = await asyncio.open_unix_connection(node.socket)
        self.writer.write(f"GET {self.path}?kind=config HTTP/1.1\r\nHost: localhost\r\n{self.headers}\r\n".encode())
        head = await self.reader.readuntil(b"\r\n\r\n")
        if head.split()[1] != self.status:
            raise ConnectionError(head.decode().splitlines()[0])
        self.messages = self.read()
        await self.receive("live")

    async def read(self) -> AsyncIterator[tuple[str, bytes]]:
        """Yields the kind and the text of each message."""
        rest = b""
        while size := int(await self.reader.readline() or b"0", 16):
            *frames, rest = (rest + (await self.reader.readexactly(size + 2))[:-2]).split(b"\n\n")
            for frame in frames:
                yield frame.partition(b"event: ")[2].partition(b"\n")[0].decode(), frame

    async def receive(self, wanted: str) -> bytes:
        async for kind, text in self.messages:
            if kind == wanted:
                return text
            if kind == "error":
                raise ConnectionError(text.decode())
        raise ConnectionError("the node closed a stream")

    async def expect(self, names: list[str]) -> float:
        """Returns the time at which the last of these events arrived."""
        for name in names:
            if f'"{name}"'.encode() not in (text := await self.receive("config")):
                raise ConnectionError(f"expected the event of {name}, but got {text.decode()}")
        return time.monotonic()


class SocketClient(EventClient):
    name, path, status = "WebSocket", "/ws", b"101"
    headers = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
    headers += "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
    TEXT, PING, PONG = 0x81, 0x89, 0x8A

    def send(self, opcode: int, payload: bytes) -> None:
        """Sends up to 125 bytes. A mask of zeros leaves them unchanged."""
        self.writer.write(struct.pack("!BBI", opcode, 0x80 | len(payload), 0) + payload)

    async def read(self) -> AsyncIterator[tuple[str, bytes]]:
        while True:
            opcode, size = await self.reader.readexactly(2)
            if size > 125:
                size = int.from_bytes(await self.reader.readexactly(2 if size == 126 else 8))
            payload = await self.reader.readexactly(size)
            if opcode == self.PING:
                self.send(self.PONG, payload)
            elif opcode == self.TEXT:
                message = json.loads(payload)
                yield message.get("event") or message["type"], payload
            else:
                return

    async def call(self) -> None:
        for _ in range(MESSAGES):
            self.send(self.TEXT, b'{"type": "command", "payload": {"method": "GET", "path": "/v1/whoami"}}')
            await self.receive("command")


async def measure(node: Node, kind: type[EventClient]) -> Figures:
    async def write(names: list[str]) -> None:
        for name in names:
            await asyncio.to_thread(node.call, "PUT", f"/v1/configs/{name}", {"data": "x" * 256})

    async def deliver(names: list[str]) -> list[float]:
        """The seconds from the first write until each client has all events."""
        began = time.monotonic()
        arrivals, _ = await asyncio.gather(asyncio.gather(*(one.expect(names) for one in clients)), write(names))
        return [arrival - began for arrival in arrivals]

    await write(["first"])
    clients, memory, began = [kind() for _ in range(STREAMS)], node.megabytes(), time.monotonic()
    for client in clients:
        await client.open(node)
    figures = {("open the connections, one after the other", "ms"): (time.monotonic() - began) * 1000}

    delays = [delay * 1000 for number in range(20) for delay in await deliver([f"single-{number}"])]
    figures["from a write to its event, p50", "ms"] = statistics.median(delays)
    figures["from a write to its event, p99", "ms"] = statistics.quantiles(delays, n=100)[98]

    used = node.seconds()
    seconds = max(await deliver([f"burst-{number}" for number in range(EVENTS)]))
    figures[f"events delivered during {EVENTS} writes", "1/s"] = STREAMS * EVENTS / seconds
    figures["daemon's CPU time for each", "us"] = (node.seconds() - used) / (STREAMS * EVENTS) * 1e6
    figures["growth of the daemon's RSS", "MB"] = node.megabytes() - memory

    if sockets := [client for client in clients if isinstance(client, SocketClient)]:
        began = time.monotonic()
        await asyncio.gather(*(client.call() for client in sockets))
        figures["commands answered", "1/s"] = STREAMS * MESSAGES / (time.monotonic() - began)
    for client in clients:
        client.writer.close()
    return figures


def main() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    begin_table()
    for kind in (EventClient, SocketClient):
        turns = []
        for _ in range(TURNS):
            with single_node(is_simulated=True) as node:
                try:
                    turns.append(asyncio.run(asyncio.wait_for(measure(node, kind), DEADLINE_SECONDS)))
                except (OSError, EOFError) as error:
                    sys.exit(f"error: {kind.name} with {STREAMS} clients: {error!r}")
        for title, unit in turns[0]:
            row(f"{STREAMS} {kind.name} clients: {title}", unit, [turn[title, unit] for turn in turns])


if __name__ == "__main__":
    main()
