# SPDX-License-Identifier: Apache-2.0
"""System clocks that jump by months, and are corrected."""

import json

from nodes import Cluster, NodeTest, eventually

from clusters.small_server import fake_clock, set_clock


class Clocks(Cluster):
    def new_node(self, **options):
        node = super().new_node(**options)
        node.wrapper = fake_clock(node)
        return node


def wrong_clocks(node):
    findings = node.json("doctor", code=None)["findings"]
    return sorted(found["object"]["name"] for found in findings if found["code"] == "clock_apart")


class Jumps(NodeTest):
    def start(self, count):
        self.nodes = self.keep(Clocks(count, "--min-healthy", "0s"))
        first = self.nodes[0]
        first.cli("cron", "create", "tick", "--schedule", "* * * * *", "--image", "x:1", "--", "exit", "0")
        self.token = first.json("auth", "token", "create", "--role", "viewer", "--ttl", "1h")["id"]
        return self.nodes.leader()

    def assert_unharmed(self):
        first = self.nodes[0]
        self.nodes.wait_healthy()
        jobs = {job["id"] for job in first.json("job", "ls")["items"]}
        eventually(lambda: {job["id"] for job in first.json("job", "ls")["items"]} - jobs, "the next run", 90)
        self.assertIn(self.token, json.dumps(first.json("auth", "token", "ls")))
        self.nodes.join(self.nodes.new_node().start())
        eventually(lambda: not wrong_clocks(first), "the end of the finding", 60)

    def test_a_leader_that_is_ahead_restarts_before_and_after_the_correction(self):
        leader = self.start(3)
        set_clock(leader, 70)
        eventually(lambda: wrong_clocks(self.nodes.followers()[0]) == [leader.name], "doctor to name the clock", 30)
        leader.restart()
        leader.cli("config", "set", "written", "during the jump")
        set_clock(leader, 0)
        leader.restart()
        self.assert_unharmed()

    def test_all_clocks_are_ahead_for_longer_than_the_certificates_last(self):
        self.start(3)
        for node in self.nodes.nodes:
            set_clock(node, 200)
        eventually(lambda: len(wrong_clocks(self.nodes[0])) == 3, "doctor to name the clocks", 30)
        eventually(lambda: all("issued itself" in node.log for node in self.nodes.nodes), "new certificates")
        for node in self.nodes.nodes:
            set_clock(node, 0)
        self.nodes[1].restart()
        self.assert_unharmed()

    def test_stored_times_and_the_certificate_are_repaired_after_a_jump_that_was_followed(self):
        node = self.start(1)
        # Without its record, a node takes the system clock for true, as it does after a day.
        for days in (100, 0):
            node.stop()
            (node.data / "clock.json").unlink()
            set_clock(node, days)
            node.start()
            self.token = node.json("auth", "token", "create", "--role", "viewer", "--ttl", "1h")["id"]
        self.assert_unharmed()
        self.assertIn("corrected the stored times", node.log)
