# SPDX-License-Identifier: Apache-2.0
"""Inherited logins through a real proxy, and what a restored copy may call."""

import re
import shlex

from disasters import FILES_IMAGE, import_files_image
from git_servers import Repository, compose
from nodes import PROGRAMS, NodeTest, eventually, released
from projects import Project

LOGIN = ["--user", "ann:sesame"]


class RouteAccess(NodeTest):
    def machine(self, **options):
        self.net = self.network()
        self.one = self.net.node("--min-healthy", "0s", **options).start()
        import_files_image(self.one)
        self.one.cli("secret", "set", "staff", "--hash-passwords", stdin="ann:sesame")
        return self.one

    def expect(self, status, address, *flags):
        """The app has no files, so it answers 404."""
        host, _, path = address.partition("/")
        curl = ["curl", "-sim5", "--noproxy", "*", "-H", f"Host: {host}", *flags, f"127.0.0.1/{path}"]

        def look():
            reply = self.one.run(*curl, code=None).stdout
            assert reply.startswith(f"HTTP/1.1 {status}") and "no route" not in reply, reply
            return True

        eventually(look, f"status {status} at {address}")

    def test_paths_and_previews_have_the_login_of_production(self):
        node = self.machine()
        repo = self.keep(Repository(self.net.gateway))
        routes = [{"domain": f"shop.test{path}", "port": 8080} for path in ("", "/api", "/hooks")]
        routes[0]["users"], routes[2]["public"] = "staff", True
        files = compose(FILES_IMAGE, **{"x-hivemind": {"routes": routes}})
        repo.push(files)
        node.cli("app", "source", "set", "shop", "--git", repo.url, "--every", "1s", "--preview-domain", "p.test")
        repo.push(files, branch="cart")
        for host in ("shop.test", "cart.p.test"):
            self.expect(401, f"{host}/api")
            self.expect(404, f"{host}/api", *LOGIN)
            self.expect(404, f"{host}/hooks")
        self.assertEqual([secret["namespace"] for secret in node.api("GET", "/v1/secrets")["items"]], ["default"])
        self.assertIn("the login of shop.test", node.cli("route", "ls").stdout)

        node.cli("route", "create", "shop.test", "--allow", "192.0.2.0/24")
        self.expect(403, "cart.p.test/api", *LOGIN)
        synced = {"state": "synced", "commit": repo.push(files)}
        eventually(lambda: synced.items() <= node.api("GET", "/v1/apps/shop/source").items(), "the new release")
        self.expect(403, "shop.test", *LOGIN)
        node.cli("app", "source", "rm", "shop", "--yes")
        node.cli("route", "rm", "shop.test", "--yes")
        self.expect(403, "shop.test/api", *LOGIN)

    def test_an_upgrade_leaves_a_path_open_until_the_command_of_doctor_closes_it(self):
        node = self.machine(programs=released("0.5.0"))
        shop = Project(node, "shop", FILES_IMAGE)
        shop.extra["routes"] = [{"domain": "shop.test", "users": "staff"}, {"domain": "shop.test/api"}]
        shop.web["expose"] = ["8080"]
        shop.up()
        node.programs = PROGRAMS
        node.restart().settled()
        shop.up()
        shop.web["environment"] = {"RELEASE": "2"}
        shop.up()
        self.expect(401, "shop.test")
        self.expect(404, "shop.test/api")
        findings = node.json("doctor", code=None)["findings"]
        [command] = [finding["command"] for finding in findings if finding["code"] == "route_public"]
        node.cli(*shlex.split(command)[1:])
        self.expect(401, "shop.test/api")
        shop.up()
        self.expect(401, "shop.test/api")

    def test_a_copy_calls_only_its_namespace_until_the_printed_command_is_run(self):
        node = self.machine()
        outside = self.keep(Repository(self.net.gateway))
        node.cli("deploy", "shop", "--image", FILES_IMAGE)
        node.cli("route", "create", "shop.test", "--app", "shop", "--port", 8080)
        node.cli("deploy", "neighbour", "--image", FILES_IMAGE, "--namespace", "drill")
        node.cli("cluster", "backup", "--to", node.directory / "target", timeout=120)
        done = node.cli("cluster", "restore", "--app", "shop", "--into-namespace", "drill", "--yes", timeout=120)

        def connects(app, host, port):
            words = ["exec", app, "--namespace", "drill", "--", "nc", "-w2", host, port, "-e", "true"]
            return node.cli(*words, code=None).returncode == 0

        self.assertTrue(connects("neighbour", outside.address, outside.port))
        self.assertTrue(connects("shop", "neighbour", 8080))
        self.assertFalse(connects("shop", outside.address, outside.port))
        hosts = node.cli("exec", "shop", "--namespace", "drill", "--", "cat", "/etc/hosts").stdout
        self.assertRegex(hosts, r"(?m)^127\.0\.0\.1\s+shop\.test$")
        node.cli(*re.search(r"`hivemind (network policy rm [^`]+)`", done.stderr)[1].split())
        eventually(lambda: connects("shop", outside.address, outside.port), "the copy to reach the outside")
