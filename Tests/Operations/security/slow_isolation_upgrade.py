# SPDX-License-Identifier: Apache-2.0
"""What was open in 0.5.0 stays open after an upgrade or a restore, until the commands of `doctor` close it."""

from disasters import recovery_code, restore_command, stop_machines, successor
from nodes import PROGRAMS, NodeTest, eventually, released
from projects import Project
from why.support import apply_fix

SERVER = "httpd -f -p 80 -h /etc"
TEAM = {"name": "team", "role": "viewer", "namespace": "default"}


class OpenTraffic(NodeTest):
    def setUp(self):
        self.real = self.real_cluster(1, "--min-healthy", "0s", programs=released("0.5.0"))
        self.first, image = self.real[0], self.real.import_image("sleeper")
        web = {"command": SERVER, "stop_signal": "SIGKILL", "restart": "always"}
        self.projects = [Project(self.first, name, image, **web) for name in ("shop", "blog")]
        self.projects.append(Project(self.first, "vault", image, networks=["back"], ports=["8200:80"], **web))
        self.projects[-1].file["networks"] = {"back": {"internal": True}}
        for project in self.projects:
            project.up()
        for name, namespace in {"tool": "default", "agent": "ops"}.items():
            self.first.cli("deploy", name, "--namespace", namespace, "--image", image, "--", "sh", "-c", SERVER)

    @staticmethod
    def traffic(node):
        def reaches(caller, namespace, host):
            words = ["timeout", "5", "wget", "-qO", "/dev/null", f"http://{host}.hive.internal/hosts"]
            return node.cli("exec", caller, "--namespace", namespace, "--", *words, code=None).returncode == 0

        port = node.run("curl", "-sf", "--noproxy", "*", f"{node.address}:8200/hosts", code=None)
        calls = [
            ("blog", "default", "shop.default"),
            ("agent", "ops", "tool.default"),
            ("shop", "default", "agent.ops"),
        ]
        return [port.returncode == 0, *(reaches(*call) for call in calls)]

    def close_all(self, node):
        findings = node.json("doctor", code=None)["findings"]
        found = [finding for finding in findings if finding["code"] == "open_since_upgrade"]
        self.assertEqual(len(found), 5, findings)
        for finding in found:
            apply_fix(node, finding)
        eventually(lambda: not any(self.traffic(node)), "closed traffic")

    def test_an_upgrade_and_an_unchanged_up(self):
        tasks = [project.tasks() for project in self.projects]
        self.first.programs = PROGRAMS
        self.first.restart().settled()
        self.assertEqual(self.traffic(self.first), [True] * 4)
        for project in self.projects:
            project.up()
        self.assertEqual([project.tasks() for project in self.projects], tasks)
        self.assertEqual(self.traffic(self.first), [True] * 4)
        token = self.first.api("POST", "/v1/tokens", TEAM)["token"]
        curl = ["curl", "-skf", "--noproxy", "*", "-H", f"Authorization: Bearer {token}"]
        for path in ("/v1/network-policies", "/v1/network-matrix"):
            self.assertIn("ops", str(self.first.api("GET", path)))
            self.assertNotIn("ops", self.first.run(*curl, f"https://{self.first.address}:4483{path}").stdout)
        self.close_all(self.first)

    def test_a_restored_backup(self):
        (target := self.first.directory / "backups").mkdir()
        self.first.cli("cluster", "backup", "--to", target)
        stop_machines([self.first])
        self.real.options["programs"] = PROGRAMS
        new = successor(self.real, "new")[0]
        new.cli(*restore_command(new, target, recovery_code(self.real)))
        eventually(lambda: all(self.traffic(new)), "open traffic")
        self.close_all(new)


class MixedVersions(NodeTest):
    def test_a_namespace_cannot_become_private_while_a_node_runs_the_previous_release(self):
        first, old = self.real_cluster(2, programs=released("0.5.0")).nodes
        first.programs = PROGRAMS
        first.restart().settled()
        self.assertIn(old.name, first.cli("network", "policy", "default", "private", code=7).stderr)
