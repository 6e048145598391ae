# SPDX-License-Identifier: Apache-2.0
"""Compose projects and namespaces are private by default, on one node and across nodes."""

import re

from nodes import Cluster, NodeTest, eventually
from projects import Project
from why.support import apply_fix

SERVER = "httpd -f -p 80 -h /etc"


class Isolation(NodeTest):
    """Each project has `web` on the first node and `far` on the second."""

    @classmethod
    def setUpClass(cls):
        cls.real = cls.enterClassContext(Cluster(2, "--min-healthy", "0s", "--ipv6", real=True))
        cls.first, cls.image = cls.real[0], cls.real.import_image("sleeper")
        cls.project("shop", far={"ports": ["8080:80"]})
        cls.project("blog")
        flags = ["--image", cls.image, "--stop-timeout", "0s", "--", "sh", "-c", SERVER]
        cls.first.cli("deploy", "tool", *flags)
        cls.first.cli("deploy", "agent", "--namespace", "ops", *flags)

    @classmethod
    def project(cls, name, networks=None, **services):
        project = Project(cls.first, name)
        for service, node in {"web": "node1", "far": "node2"}.items():
            project.file["services"][service] = {
                "image": cls.image,
                "command": SERVER,
                "stop_signal": "SIGKILL",
                "deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}},
                **services.get(service, {}),
            }
        project.file["networks"] = networks or {}
        return project.up()

    def reaches(self, caller, host, *flags):
        words = ["exec", caller, *flags, "--", "timeout", "5", "wget", "-qO", "/dev/null", f"http://{host}/hosts"]
        done = self.first.cli(*words, code=None)
        self.assertTrue(done.returncode == 0 or "refused" in done.stderr, done.stderr)
        return done.returncode == 0

    def test_a_project_accepts_only_itself_and_its_published_ports(self):
        for task in self.first.api("GET", "/v1/tasks?app=shop")["items"]:
            own = self.first.cli("exec", f"shop/{task['service']}", "--", "ip", "-6", "address").stdout
            twin = re.search(r"inet6 (fd[\w:]+)", own)[1]
            for host in (f"{task['service']}.shop", task["address"], f"[{twin}]"):
                with self.subTest(host):
                    answers = [self.reaches(caller, host) for caller in ("shop/web", "blog/web", "tool")]
                    self.assertEqual(answers, [True, False, False])
        for caller in ("blog/web", "blog/far"):
            self.assertEqual([self.reaches(caller, f"{node.address}:8080") for node in self.real.nodes], [True, True])

    def test_other_apps_accept_their_namespace_until_it_allows_more(self):
        self.assertTrue(self.reaches("blog/far", "tool"))
        self.assertFalse(self.reaches("tool", "agent.ops.hive.internal"))
        for default, is_open in (("allow", True), ("private", False)):
            self.first.cli("network", "policy", "default", default, "--namespace", "ops")
            eventually(lambda wanted=is_open: self.reaches("tool", "agent.ops.hive.internal") == wanted, default)

    def test_jobs_of_a_project_and_of_its_network_get_through_at_once(self):
        call = ["--", "wget", "-qO", "/dev/null", "http://far.shop/hosts"]
        self.first.cli("job", "run", "copy", "--from", "shop/web", *call)
        self.first.cli("job", "run", "guest", "--image", self.image, "--network", "shop_default", *call)
        self.assertNotEqual(
            self.first.cli("job", "run", "stranger", "--image", self.image, *call, code=None).returncode, 0
        )

    def test_a_shared_network_connects_projects_and_an_internal_one_publishes_nothing(self):
        done = self.project(
            "mail",
            {"blog_default": {"external": True}, "back": {"internal": True}},
            web={"networks": {"blog_default": {"aliases": ["smtp"]}, "back": {}}},
            far={
                "networks": ["back"],
                "ports": ["8025:80"],
                "x-hivemind": {"routes": [{"domain": "mail.test", "https": "off"}]},
            },
        )
        self.assertIn("not published", done.stderr)
        self.assertEqual([self.reaches("blog/far", host) for host in ("smtp", "far.mail")], [True, False])
        self.assertTrue(self.reaches("mail/web", "far.blog"))
        self.assertRaises(AssertionError, self.first.get, f"http://{self.first.address}:8025/hosts")
        eventually(lambda: self.first.run("curl", "-sf", "--noproxy", "*", "-H", "Host: mail.test", "127.0.0.1/hosts"))

    def test_why_names_both_services_and_its_command_allows_only_that_call(self):
        def blocked(caller, host, *flags):
            self.assertFalse(self.reaches(caller, host, *flags))
            found = self.first.json("why", caller.split("/")[0], *flags)["findings"]
            return next((item for item in found if f"`{caller}` to port 80 of `blog/far`" in item["message"]), None)

        # Nodes record only refused IPv4 calls, and BusyBox does not try IPv4 after IPv6.
        vip = next(one["vip"] for one in self.first.json("app", "info", "blog")["services"] if one["name"] == "far")
        for call in (("tool", vip), ("agent", vip, "--namespace", "ops")):
            apply_fix(self.first, eventually(lambda call=call: blocked(*call), "a finding"))
            eventually(lambda call=call: self.reaches(*call), "the exception")
        self.assertEqual([self.reaches("tool", "web.blog"), self.reaches("blog/web", "far")], [False, True])
