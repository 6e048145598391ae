# SPDX-License-Identifier: Apache-2.0
"""Runs the load test of event streams, which fails if a client misses an event."""

import os
import unittest

from nodes import CHECKOUT, PROGRAMS, run


class Streams(unittest.TestCase):
    def test_500_clients_of_each_protocol_get_every_event(self):
        env = os.environ | {"BINARIES": str(PROGRAMS), "EVENTS": "10", "TURNS": "1"}
        table = run(CHECKOUT / "Benchmarks/run", "streams", env=env, timeout=600).stdout
        for title in (
            "SSE clients: events delivered",
            "WebSocket clients: events delivered",
            "WebSocket clients: commands",
        ):
            self.assertRegex(table, rf"\| 500 {title}[^|]*\| 1/s \| 1 \| [1-9]")
