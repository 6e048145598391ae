# SPDX-License-Identifier: Apache-2.0
"""`why` for the faults of a node: its devices, ports, firewall, DNS servers, MTU and disk."""

import json
import os
import secrets
import shutil
import subprocess
from pathlib import Path

from nodes import NodeTest, eventually, run

from why.apps import CALLER, SERVER, Apps
from why.support import apply_fix, explain, findings, wait_healthy


class Faults(Apps):
    nodes = 2

    @classmethod
    def deploy_all(cls):
        cls.second = cls.real[1]
        cls.deploy("far", SERVER, "--constraint", "node.hostname==node2")
        cls.deploy("near", CALLER, "--env", "URL=http://far", "--constraint", "node.hostname==node1")

    def setUp(self):
        self.assert_recovers("near")

    def app(self, name, *words, **options):
        self.addCleanup(self.first.discard, "app", "delete", name, "--yes")
        self.deploy(name, *words, **options)

    def occupy(self, port):
        """Lets another program listen on a port of the second node."""
        program = subprocess.Popen(
            [*self.second.enter, "busybox", "httpd", "-f", "-p", str(port), "-h", self.second.directory]
        )
        self.addCleanup(program.wait)
        self.addCleanup(program.kill)
        eventually(lambda: f":{port} " in self.second.run("ss", "-lnt").stdout, "the other program")
        return program

    def test_a_device_that_disappears(self):
        kind, device = f"example.com/k{secrets.token_hex(4)}", self.second.directory / "device"
        edits = {"deviceNodes": [{"path": "/dev/card", "hostPath": str(device)}]}
        (specs := Path("/var/run/cdi")).mkdir(exist_ok=True)
        spec = specs / f"{self.second.directory.name}.json"
        self.addCleanup(spec.unlink)
        run("mknod", device, "c", "1", "3")
        spec.write_text(
            json.dumps({"cdiVersion": "0.6.0", "kind": kind, "devices": [{"name": "0", "containerEdits": edits}]})
        )
        self.app("render", SERVER, "--reserve-device", f"{kind}=1")
        eventually(lambda: self.first.json("app", "info", "render")["status"] == "running", "the app", 120)
        device.unlink()
        self.assertIn("has disappeared", explain(self.first, "render", code="device_gone", within=120)["text"])
        run("mknod", device, "c", "1", "3")
        wait_healthy(self.first, "render", within=120)

    def test_a_published_port_that_another_program_uses(self):
        program = self.occupy(8099)
        self.app("clash", SERVER, "--port", "8099:80", "--constraint", "node.hostname==node1")
        self.assertIn("port 8099/tcp on node node2", explain(self.first, "clash", code="port_in_use")["text"])
        program.kill()
        wait_healthy(self.first, "clash", within=120)

    def test_a_route_whose_port_another_program_uses(self):
        program = self.occupy(80)
        self.addCleanup(self.first.discard, "route", "delete", "site.test", "--yes")
        self.app("site", SERVER, route=["80"])
        self.assertIn("port 80", explain(self.first, "site.test", code="route_failing")["text"])
        program.kill()
        wait_healthy(self.first, "site.test", within=120)

    def test_a_firewall_is_opened_by_the_printed_rules(self):
        rules = "add table inet wall; add chain inet wall way { type filter hook forward priority 0; policy drop; }"
        self.second.run("nft", rules)
        self.addCleanup(self.second.run, "nft", "delete table inet wall")
        found = explain(self.first, "far", code="traffic_blocked")
        self.assertIn("chain `way`", found["text"])
        self.second.run("sh", "-c", found["fix"][found["fix"].index("nft insert") :].split("`")[0])
        wait_healthy(self.first, "far")
        self.assert_recovers("near")

    def test_a_path_with_a_smaller_mtu(self):
        # The overlay adapts to a node's own interface, but not to the network behind it.
        rule = "chain in { type filter hook input priority 0; meta l4proto != tcp meta length gt 1400 drop; }"
        self.addCleanup(self.second.run, "nft", "delete table inet narrow", code=None)
        self.second.run("nft", f"table inet narrow {{ {rule}; }}")

        def look():
            return [found for found in self.first.json("doctor", code=None)["findings"] if "overlay" in found["code"]]

        self.assertIn("MTU", json.dumps(eventually(look, "the finding")))
        self.second.run("nft", "delete table inet narrow")
        eventually(lambda: not look(), "the end of the finding")

    def test_dns_servers_that_do_not_respond(self):
        self.app("outside", CALLER, "--env", "URL=http://api.example.org")
        self.assertIn("/etc/resolv.conf", explain(self.first, "outside", code="node_dns_failing", within=120)["text"])
        self.assertEqual(findings(self.first, "near"), [])

    def test_a_reservation_that_the_chosen_node_cannot_meet(self):
        self.app("huge", SERVER, "--reserve-memory", "900g", "--constraint", "node.hostname==node2")
        self.assertNotIn("--constraint", explain(self.first, "huge", code="not_placed")["text"])

    def test_a_cordoned_node_and_a_task_that_a_drain_cannot_move(self):
        self.addCleanup(self.first.cli, "node", "uncordon", "node2")
        self.first.cli("node", "cordon", "node2")
        apply_fix(self.first, explain(self.first, "node2", code="node_cordoned"))
        self.first.cli("node", "drain", "node2", "--no-wait")
        drained = explain(self.first, "node2", code="node_drained")
        self.assertIn("task_stays", [found["code"] for found in self.first.json("why", "node2")["findings"]])
        apply_fix(self.first, drained)
        self.assertNotIn("drained", self.first.cli("why", "node2").stdout)


class Disk(NodeTest):
    def test_a_disk_that_fills_up(self):
        node = self.network().node(runtime="simulated")
        node.data.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=600m", "tmpfs", node.data)
        self.addCleanup(run, "umount", "--lazy", node.data, code=None)
        node.start()

        def fill(leaving):
            with (node.data / f"ballast{leaving}").open("wb") as file:
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(node.data).free - leaving)

        def codes():
            node.cli("config", "set", "probe", secrets.token_hex(30_000), code=None)
            return [found["code"] for found in node.json("doctor", code=None)["findings"]]

        # A try fails if the daemon takes some of the free space in between.
        eventually(lambda: fill(50 << 20) or True, "a nearly full disk")
        eventually(lambda: "disk_filling" in codes() or "node_disk_full" in codes(), "the warning")
        eventually(lambda: fill(0) or True, "a full disk")
        eventually(lambda: self.assertEqual(codes(), ["node_disk_full"]) or True, "one finding for the full disk", 30)
        for ballast in node.data.glob("ballast*"):
            ballast.unlink()
        eventually(lambda: not codes(), "the end of the finding", 120)
