# SPDX-License-Identifier: Apache-2.0
"""Staged rollouts across clusters."""

import http.server
import json
import signal
import threading
from datetime import datetime, timedelta

from hub import DEADLINE, HubTest, read_line

SCALE = ("scale", "web", "3", "--label", "env=prod")


class Rollouts(HubTest):
    def setUp(self):
        super().setUp()
        self.a, self.b, self.c = (self.cluster(name, env="prod") for name in "abc")
        self.other = self.cluster("other", env="test")

    def start(self, *words):
        return self.json(*words, "--no-wait")["id"]

    def states(self, rollout):
        view = self.hub.admin("GET", f"rollouts/{rollout}")
        return " ".join([f"{view['state']}:", *(step["state"] for step in view["steps"])])

    def test_a_deploy_reaches_one_cluster_after_the_other(self):
        flags = "--replicas 2 -p 8080:80 -p 53:53/udp -e myKey_A=b=c --cpu 0.5 --memory 256m --namespace shop"
        client = self.background(*f"deploy web --image nginx:1.27 -l env=prod --json {flags} -- sleep --json".split())
        for cluster, later in (self.a, [self.b, self.c]), (self.b, [self.c]), (self.c, []):
            command = cluster.next_command()
            self.assertFalse(any(one.commands() for one in [*later, self.other]))
            cluster.result(command)
        self.assertEqual(json.loads(self.finish(client)[0])["succeeded"], 3)
        ports = [
            {"host_port": 8080, "container_port": 80, "protocol": "tcp"},
            {"host_port": 53, "container_port": 53, "protocol": "udp"},
        ]
        payload = {"name": "web", "namespace": "shop", "image": "nginx:1.27", "replicas": 2, "ports": ports}
        payload |= {"environment": {"myKey_A": "b=c"}, "resources": {"limits": {"cpu": "0.5", "memory": "256Mi"}}}
        self.assertEqual((command["type"], command["payload"]), ("deploy", {**payload, "command": ["sleep", "--json"]}))

    def test_the_output_of_a_running_command_is_printed_once_and_limited(self):
        client = self.background("scale", "web", "3", "--cluster", "a")
        command = self.a.next_command()
        path = f"commands/{command['id']}/output"
        read_line(client.stderr)
        for text, shown in ("pulling\n", "a | pulling\n"), ("grüße\0\n", "a | grüße\n"):
            self.assertEqual(self.a.post(path, {"output": text}), 204)
            self.assertEqual(read_line(client.stderr), shown)
        self.assertEqual((self.b.post(path, {"output": "foreign"}), self.a.post(path, {"output": 1})), (404, 400))
        self.assertEqual(self.a.post(path, {"output": "é" * 10_000 + "\nlast\x1b[2J\n"}), 204)
        self.assertLessEqual(len(self.a.view("commands", command["id"])["output"].encode()), 16 << 10)
        self.assertEqual(client.stderr.readline(), "a | [earlier output is skipped]\n")
        self.assertRegex(client.stderr.readline(), r"^a \| last[^\x1b]*$")
        self.a.result(command)
        self.assertEqual(self.a.post(path, {"output": "late\n"}), 204)
        self.assertNotIn("output", self.a.view("commands", command["id"]))
        self.assertNotIn("|", self.finish(client)[1])

    def test_the_first_failure_stops_the_rollout(self):
        client = self.background("deploy", "web", "--image", "nginx", "--label", "env=prod")
        self.a.answer()
        self.b.answer(False, error="no such image\x1b[2J")
        output, errors = self.finish(client, code=9)
        self.assertRegex(output, r"1 +a +succeeded.*\n +2 +b +failed +no such image.*\n +3 +c +skipped")
        self.assertIn("stopped at cluster b: no such image", errors)
        self.assertIn("\na: succeeded\nb: failed\nc: skipped\n", errors)
        self.assertNotIn("\x1b", output + errors)
        self.assertEqual(self.c.commands(), [])

    def test_a_failure_withdraws_unfetched_commands_and_waits_for_fetched_ones(self):
        rollout = self.start(*SCALE, "--parallel", "3")
        fetched = self.a.next_command()
        self.b.answer(False)
        self.assertEqual((self.states(rollout), self.c.commands()), ("running: delivered failed skipped", []))
        self.a.result(fetched)
        self.assertEqual(self.states(rollout), "failed: succeeded failed skipped")
        self.cli("rollout", "status", rollout, "--wait", code=1)

    def test_a_cluster_that_does_not_respond_stops_the_rollout(self):
        self.assertIn("did not fetch", self.cli(*SCALE, "--timeout", "1s", code=10).stderr)
        self.assertEqual(self.a.commands() + self.b.commands(), [])

    def test_a_rollout_survives_ctrl_c_and_kill_9(self):
        client = self.background(*SCALE)
        rollout = read_line(client.stderr).split()[1].rstrip(":")
        client.send_signal(signal.SIGINT)
        self.assertIn(f"rollout status {rollout} --wait", self.finish(client, code=130)[1])
        self.a.answer()
        command = self.b.next_command()
        client = self.background("rollout", "status", rollout, "--wait")
        read_line(client.stderr)
        self.hub.kill()
        self.hub.start(same_port=True)
        self.assertEqual((self.a.commands(), self.b.commands()), ([], [command]))
        self.b.answer()
        self.assertEqual(self.c.answer()["payload"], {"name": "web", "namespace": "default", "replicas": 3})
        self.finish(client)

    def test_the_client_reconnects_when_its_connection_goes_silent(self):
        hub, silent, done = self.hub, threading.Event(), threading.Event()

        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                if "wait=" in self.path and not silent.is_set():
                    silent.set()
                    done.wait(DEADLINE)
                    return
                body = json.dumps(hub.admin("GET", self.path.removeprefix("/api/v1/"))).encode()
                self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        self.addCleanup(done.set)
        rollout = self.start("scale", "web", "3", "--cluster", "a")
        client = self.background("rollout", "status", rollout, "--wait", f"--hub=http://127.0.0.1:{proxy.server_port}")
        self.assertTrue(silent.wait(DEADLINE))
        self.a.answer()
        client.wait(25)
        self.assertIn("reconnecting\na: succeeded\n", self.finish(client)[1])

    def test_named_clusters_keep_their_order_and_stages_keep_their_distance(self):
        rollout = self.start("scale", "web", "0", "--delay", "1s", *"--cluster c --cluster a --cluster c".split())
        self.c.answer()
        self.a.answer()
        first, second = self.json("rollout", "status", rollout)["steps"]
        pause = datetime.fromisoformat(second["created_at"]) - datetime.fromisoformat(first["ended_at"])
        self.assertGreaterEqual(pause, timedelta(seconds=1))

    def test_a_second_rollout_of_an_app_needs_the_first_to_end(self):
        rollout = self.start(*SCALE)
        self.assertIn(f"rollout cancel {rollout}", self.cli("scale", "web", "1", "--cluster", "c", code=7).stderr)
        self.start("scale", "web", "1", "--cluster", "other")
        fetched = self.a.next_command()
        self.cli("rollout", "cancel", rollout)
        self.a.result(fetched)
        self.assertEqual((self.states(rollout), self.b.commands()), ("cancelled: succeeded skipped skipped", []))
        self.start(*SCALE)
        self.assertRegex(self.cli("rollout", "ls").stdout, rf"{rollout} +scale +default/web +cancelled +1/3")

    def test_removing_a_cluster_stops_its_rollout(self):
        rollout = self.start(*SCALE)
        self.cli("rm", "a", "--yes")
        self.assertEqual((self.states(rollout), self.a.heartbeat()), ("failed: failed skipped skipped", 401))

    def test_only_a_cluster_that_lists_a_new_command_gets_it(self):
        both = ("--cluster", "a", "--cluster", "b")
        self.a.heartbeat(metadata={"commands": ["rollback"]})
        self.b.register(version="0.3.0")
        error = self.cli("rollback", "web", *both, code=7).stderr
        self.assertIn("cluster `b` (version 0.3.0) does not support", error)
        preview = self.cli("deploy", "web", "--image", "web:2", *both, "--dry-run")
        self.assertIn("no plan for b", preview.stderr)
        self.cli("deploy", "web", "--image", "web:2", *both, code=7)
        self.assertEqual((self.a.commands(), self.b.commands()), ([], []))
        self.cli("rollback", "web", "--to", "3", "--cluster", "a", "--no-wait")
        self.assertEqual(self.a.answer()["payload"], {"name": "web", "namespace": "default", "release": 3})

    def test_delete_needs_confirmation_and_a_dry_run_changes_nothing(self):
        self.assertIn("--yes", self.cli("delete", "web", "--label", "env=prod", code=2).stderr)
        plan = self.json("delete", "web", "--label", "env=prod", "--parallel", "2", "--dry-run")["items"]
        self.assertEqual([(step["stage"], step["cluster"]) for step in plan], [(1, "a"), (1, "b"), (2, "c")])
        self.assertEqual(self.hub.admin("GET", "rollouts")["items"], [])
        self.start("delete", "web", "--cluster", self.a.id, "--yes")
        command = self.a.answer()
        self.assertEqual((command["type"], command["payload"]), ("delete", {"name": "web", "namespace": "default"}))

    def test_bad_arguments_start_nothing(self):
        deploy = "deploy web --image nginx --cluster a"
        for line, code, word in [
            ("scale web 3", 2, "no cluster is selected"),
            ("scale web --cluster a", 2, "replicas"),
            ("scale web 3 --cluster a --cluster nowhere", 6, "nowhere"),
            ("scale web 3 --label env=none", 6, "no cluster has"),
            ("scale web 3 --label env", 2, "KEY=VALUE"),
            ("scale web 3 --label env=a --label env=b", 2, "two values"),
            ("scale web 3 --label env=prod --cluster a", 2, "either"),
            ("scale Web 3 --cluster a", 2, "app name"),
            (f"{deploy} --image other", 2, "more than once"),
            (f"{deploy} --parallel 0", 2, "between 1"),
            (f"{deploy} --timeout soon", 2, "--timeout"),
            (f"{deploy} --port 80:70000", 2, "--port"),
            (f"{deploy} --memory lots", 2, "quantity"),
        ]:
            with self.subTest(line):
                self.assertRegex(self.cli(*line.split(), code=code).stderr, f"^error: .*{word}")
        self.assertEqual(self.hub.admin("GET", "rollouts")["items"], [])
