# SPDX-License-Identifier: Apache-2.0
"""`cluster create` on machines with a real sshd and the simulated runtime."""

import json

from nodes import NodeTest
from ssh_server import Machine

from clusters.test_setup import NO_SOCKET

DOMAIN = ["--domain", "apps.example.com", "--no-encrypt"]


class CreateTest(NodeTest):
    def machines(self, *names):
        """`self.user` has no daemon, and logs in to all of them."""
        network = self.network()
        machines = []
        for name in names:
            machines.append(machine := Machine(name, network.node(runtime="simulated")))
            self.addCleanup(machine.remove)
            machine.write("/etc/hivemind/daemon.yaml", f"runtime: simulated\ndata-dir: {machine.data}\n")
        machines[0].share_login(*machines[1:])
        self.user = network.node(runtime="simulated", env=machines[0].env | NO_SOCKET)
        return machines

    def create(self, *words, **options):
        return self.user.cli("cluster", "create", *words, timeout=300, **options)

    def assert_untouched(self, *machines):
        for machine in machines:
            look = f"find /usr/local {machine.data} /etc/default/hivemind ! -type d; pgrep -a hivemind"
            self.assertEqual(machine.sh(look, code=None), "")


class Create(CreateTest):
    def test_one_server_becomes_a_cluster_and_the_same_command_adds_another(self):
        one, two = self.machines("one", "two")
        two.sh("hostname one")
        plan = json.loads(self.create("one", "hmt-admin@two", *DOMAIN, "--dry-run", "-o", "json").stdout)
        self.assertEqual(
            [(node["name"], node["steps"]) for node in plan["nodes"]],
            [("one", ["install", "start", "init"]), ("one-2", ["install", "start", "join"])],
        )
        self.assertIn("sudo", self.create("one", "hmt-guest@two", *DOMAIN, code=5).stderr)
        self.assert_untouched(one, two)
        self.assertEqual(self.user.json("context", "ls")["items"], [])

        first = self.create("one", *DOMAIN)
        self.assertRegex(first.stdout, rf"\*\.apps\.example\.com +A +{one.address}\n")
        self.assertRegex(first.stdout, r"https://hivemind\.apps\.example\.com/\S+\n.*missing.*\n.*route acme --email")

        made = json.loads(self.create("one", "hmt-admin@two", *DOMAIN, "-o", "json").stdout)
        self.assertEqual(made["context"], "apps.example.com")
        self.assertIn(f"\n  {made['recovery_code']}\n", first.stdout)
        self.assertEqual(
            made["nodes"],
            [
                {"name": name, "address": machine.address, "public_address": machine.address}
                for name, machine in (("one", one), ("one-2", two))
            ],
        )
        self.assertEqual({record["value"] for record in made["dns_records"]}, {one.address, two.address})
        self.assertEqual([node["state"] for node in self.user.json("node", "ls")["items"]], ["ready"] * 2)
        self.assertEqual(self.user.json("cluster", "token", "ls")["items"], [])
        # Any server can take the place of the first one.
        plan = json.loads(self.create("hmt-admin@two", *DOMAIN, "--dry-run", "-o", "json").stdout)
        self.assertEqual(plan["nodes"][0]["steps"], [])
        # The context knows all nodes, also one that it has only learned of.
        self.user.cli("context", "create", "learned", "--ssh", "one")
        one.sh("pkill -STOP -o -x sshd")
        for context in ("learned", "apps.example.com"):
            self.assertIn("does not answer", self.user.cli("node", "ls", "--context", context).stderr)
            self.assertEqual(self.user.cli("node", "ls", "--context", context).stderr, "")
