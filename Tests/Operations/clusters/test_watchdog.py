# SPDX-License-Identifier: Apache-2.0
"""The daemon's side of systemd's watchdog."""

import socket

from nodes import Node, NodeTest, eventually


class Watchdog(NodeTest):
    def test_the_daemon_reports_while_its_api_answers_and_records_a_restart(self):
        node = self.keep(Node())
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(str(node.directory / "notify"))
        systemd.settimeout(60)
        node.wrapper = ["env", f"NOTIFY_SOCKET={systemd.getsockname()}", "WATCHDOG_USEC=18000000"]
        node.start()
        eventually(lambda: systemd.recv(4096).startswith(b"READY=1"), "the start")
        eventually(lambda: systemd.recv(4096) == b"WATCHDOG=1", "a report")
        node.kill()
        node.start()
        eventually(lambda: "hung or crashed" in node.cli("timeline").stdout, "the event")
