# SPDX-License-Identifier: Apache-2.0
"""The commands that show clusters and manage tokens, and the web UI."""

import contextlib
import json
import socket
import sqlite3

from hub import Cluster, HubTest, receive, run, status_body


class Tokens(HubTest):
    def test_a_token_is_shown_once_and_labels_its_cluster(self):
        secret = self.cli("token", "create", "oslo", "--label", "env=prod").stdout.strip()
        oslo = Cluster(self.hub, "oslo-1", secret)
        self.assertEqual(oslo.register(labels={"env": "test", "site": "north"}), 201)
        self.assertEqual(oslo.view()["labels"], {"env": "prod", "site": "north"})
        self.assertRegex(self.cli("token", "ls").stdout, r"oslo +oslo-1 +\S+ +env=prod")
        stored = b"".join(path.read_bytes() for path in [*self.hub.directory.iterdir(), self.hub.log])
        self.assertNotIn(secret[4:].encode(), stored + self.cli("token", "ls", "--json").stdout.encode())
        self.cli("token", "create", "oslo", code=7)

    def test_revoking_ends_polls_and_commands_and_a_new_token_takes_over(self):
        token = self.json("token", "create")
        oslo = Cluster(self.hub, "oslo", token["token"])
        oslo.register()
        poll = oslo.start_poll()
        self.cli("token", "revoke", token["id"])
        self.assertEqual((receive(poll)[0], oslo.heartbeat(), oslo.register()), (401, 401, 401))
        self.assertRegex(self.cli("ls").stdout, r"oslo +revoked")
        self.cli("scale", "web", "1", "--cluster", "oslo", code=7)
        self.cli("token", "revoke", token["id"], code=6)
        token = self.json("token", "create", "--name", "second")
        oslo.token = token["token"]
        self.assertEqual((oslo.register(), oslo.view()["status"]), (201, "connected"))
        command = oslo.queue()
        self.cli("token", "revoke", "second")
        self.assertIn("revoked", oslo.view("commands", command["id"])["error"])

    def test_a_revoked_cluster_is_named_and_its_next_token_inherits_the_labels(self):
        self.cluster("lima", env="prod")
        oslo = Cluster(self.hub, "oslo", self.json("token", "create", "oslo", "--label", "env=prod")["token"])
        oslo.register(labels={"site": "north"})
        for flags, labels in ([], {"env": "prod"}), ([], {"env": "prod"}), (["--label", "tier=1"], {"tier": "1"}):
            self.cli("token", "revoke", "oslo")
            self.assertIn("skipping oslo", self.cli("scale", "web", "1", "-l", "env=prod", "--dry-run").stderr)
            self.assertIn("oslo: its token is revoked", self.cli("logs", "web", "--cluster", "oslo", code=1).stderr)
            oslo.token = self.json("token", "create", "oslo", *flags)["token"]
            self.assertEqual((oslo.register(), oslo.register(), oslo.view()["labels"]), (201, 200, labels))


class Views(HubTest):
    def setUp(self):
        super().setUp()
        self.oslo, self.lima = self.cluster("oslo", env="prod", site="north"), self.cluster("lima", env="prod")
        status = status_body()
        status["pods"][1] |= {"name": "bad\x1b[2J\nname", "ready": False, "namespace": "shop", "restarts": 7}
        self.oslo.post("status", status)

    def test_ls_info_and_ps(self):
        self.assertRegex(
            self.cli("ls").stdout,
            r"NAME +STATUS +NODES.*\nlima +connected +- .*\noslo +connected +1/1 +1/1 +1/2 +12% +40% +0.4.0 .*site=north",
        )
        self.assertEqual(self.cli("ls", "-l", "env=prod", "-l", "site=north", "-o", "name").stdout, "oslo\n")
        self.assertRegex(self.cli("info", "oslo").stdout, r"n1 +yes +0.3.0 +amd64 +4 +8 GiB")
        self.assertEqual(self.json("info", self.lima.id)["name"], "lima")
        self.cli("info", "rome", code=6)
        self.assertRegex(self.cli("ps").stdout, r"oslo +shop +bad\?\[2J name +Running +no +7 +n1")
        tasks = self.json("ps", "--cluster", "oslo", "--namespace", "default")["items"]
        self.assertEqual([(task["cluster"], task["name"]) for task in tasks], [("oslo", "web-0")])

    def test_one_unreadable_status_does_not_hide_the_other_clusters(self):
        # The hub rejects this time, but 0.3.0 stored it.
        status = {"timestamp": "9999-12-31T23:59:59-12:00"}
        self.assertEqual(self.lima.post("status", status), 400)
        with contextlib.closing(sqlite3.connect(self.hub.directory / "fleet.db")) as database, database:
            database.execute("INSERT INTO statuses VALUES (?, ?)", (self.lima.id, json.dumps(status).encode()))
        done = self.cli("ps", code=1)
        self.assertIn("web-0", done.stdout)
        self.assertIn("cannot read the tasks of lima", done.stderr)

    def test_logs_of_one_cluster(self):
        client = self.background("logs", "web", "--cluster", "oslo", "--tail", "5", "--service", "db")
        command = self.oslo.answer(output="one\n\ntwo\x07\n")
        self.assertEqual(self.finish(client)[0], "one\n\ntwo?\n")
        target = {"type": "deployment", "name": "web", "namespace": "default", "container": "db"}
        payload = {"type": "logs", "target": target, "args": {"lines": 5}, "timeout": 30 * 10**9}
        self.assertEqual((command["type"], command["payload"]), ("command", payload))

    def test_logs_of_several_clusters_continue_after_a_failure(self):
        client = self.background("logs", "web", "--label", "env=prod")
        self.lima.answer(False, error="no such app")
        self.oslo.answer(output="one\ntwo")
        output, errors = self.finish(client, code=1)
        self.assertEqual(output, "oslo | one\noslo | two\n")
        self.assertIn("lima: no such app", errors)

    def page(self, method="GET", **request):
        with contextlib.closing(self.hub.send(method, "/", **request)) as connection:
            reply = connection.getresponse()
            return reply.status, reply.read().decode(), reply.headers

    def test_the_web_ui_needs_the_admin_token(self):
        for request in {}, {"token": self.oslo.token}, {"method": "POST", "body": b"token=wrong"}:
            status, text, _ = self.page(**request)
            self.assertEqual((status, "oslo" in text, "<form" in text), (401, False, True))
        status, _, headers = self.page("POST", body=f"token={self.hub.admin_token}".encode())
        cookie = headers["Set-Cookie"].split(";")[0]
        self.assertEqual((status, self.hub.admin_token in cookie), (303, False))
        self.assertIn("2 clusters, 2 connected, 1 needs attention", self.page(headers={"Cookie": cookie})[1])
        self.assertEqual(self.page(headers={"Cookie": cookie.replace("=1", "=2")})[0], 401)
        self.assertEqual(receive(self.hub.send("GET", "/api/v1/agents", headers={"Cookie": cookie}))[0], 401)

    def test_the_web_ui_shows_where_and_why_a_rollout_failed(self):
        self.cli("scale", "web", "1", "--label", "env=prod", "--no-wait")
        self.lima.answer()
        self.oslo.answer(False, error="no <app>")
        self.assertIn(">oslo: no &#60;app&#62;<", self.page(token=self.hub.admin_token)[1])

    def test_text_stays_text_in_the_web_ui(self):
        text = "<\u0338b>'\"&"
        self.assertEqual(Cluster(self.hub, text).register(version=text, labels={text: text}), 201)
        _, page, headers = self.page(token=self.hub.admin_token)
        self.assertEqual(page.count("&#60;\u0338b&#62;&#39;&#34;&#38;"), 4)
        self.assertIn("default-src 'none'", headers["Content-Security-Policy"])


class Connection(HubTest):
    def test_the_data_directory_names_the_hub(self):
        self.cluster("oslo")
        listed = run("ls", "--data-dir", self.hub.directory, "-o", "json")
        self.assertEqual(json.loads(listed.stdout)["items"][0]["name"], "oslo")
        self.hub.kill()
        self.assertRegex(run("ls", "--data-dir", self.hub.directory).stderr, "^error: no hub is running")

    def test_errors_have_a_hint_and_an_exit_code(self):
        unused = self.enterContext(socket.socket())
        unused.bind(("127.0.0.1", 0))
        for changes, code in [
            ({"HIVEMIND_FLEET_URL": ""}, 2),
            ({"HIVEMIND_FLEET_URL": "hub"}, 2),
            # This address reaches the test's own hub, but it is not a loopback address.
            ({"HIVEMIND_FLEET_URL": f"http://0.0.0.0:{self.hub.port}"}, 2),
            ({"HIVEMIND_FLEET_URL": f"http://127.0.0.1:{unused.getsockname()[1]}"}, 3),
            ({"HIVEMIND_FLEET_ADMIN_TOKEN": ""}, 4),
            ({"HIVEMIND_FLEET_ADMIN_TOKEN": "x" * 20}, 4),
            ({"HIVEMIND_FLEET_ADMIN_TOKEN": self.cluster("oslo").token}, 5),
        ]:
            done = run("ls", env={**self.hub.env, **changes})
            self.assertEqual((done.returncode, done.stdout), (code, ""), changes)
            self.assertRegex(done.stderr, "^error: .+\nhint: .+\n$")

    def test_help_and_version(self):
        self.assertIn("hivemind fleet connect", self.cli("--help").stdout)
        self.assertRegex(self.cli("--version").stdout, r"^\d+\.\d+\.\d+\n$")
        self.cli("restart", code=2)
