# SPDX-License-Identifier: Apache-2.0
"""`why` for ports, routes and calls that fail in real containers."""

from nodes import eventually
from standbys import connect

from why.apps import CALLER, CGI, OK, SERVER, Apps
from why.support import apply_fix, explain, findings, wait_healthy


class Routes(Apps):
    @classmethod
    def deploy_all(cls):
        failure = "echo ERROR: no such table >&2; echo Status: 500 Failed; echo"
        cls.deploy("wrong", SERVER, route=["3000"])
        cls.deploy("local", 'httpd -f -p "$BIND" -h /etc', "--env", "BIND=127.0.0.1:80", route=["80"])
        cls.deploy("published", SERVER, "--port", "8081:3000")
        cls.deploy("checked", SERVER, "--health-http", ":3000/hosts", "--health-interval", "1s")
        cls.deploy("broken", CGI, "--env", f"PAGE=if [ -e /tmp/ok ]; then {OK}; else {failure}; fi", route=["80"])
        cls.deploy("slow", CGI, "--env", f"PAGE=sleep 2; {OK}", route=["80", "--timeout", "1s"])
        cls.deploy("frozen", f"{SERVER} & echo $! >/tmp/pid; while :; do sleep 1; done", route=["80"])
        cls.deploy("mute", "nc -ll -p 80 -e sleep 600", route=["80"])
        redirect = "echo Status: 301 Moved; echo Location: https://$HTTP_HOST/; echo"
        cls.deploy("looping", CGI, "--env", f"PAGE={redirect}", route=["80", "--https", "only"])
        cls.deploy("noisy", "while :; do echo ERROR: the queue is odd; sleep 1; done")
        cls.deploy("fine", f"echo ERROR: old news; sleep 3; {SERVER}", route=["80"])

    def test_a_route_to_the_wrong_port(self):
        found = explain(self.first, "wrong", code="route_port_unreachable")
        self.assertIn("listens on port 80", found["text"])
        steps = self.first.json("route", "check", "wrong.test", code=1)["steps"]
        self.assertFalse(steps[0]["passed"], steps)
        apply_fix(self.first, found)
        self.expect("wrong", "200")
        wait_healthy(self.first, "wrong", within=10)

    def test_a_server_on_loopback(self):
        self.assertIn("127.0.0.1", explain(self.first, "local", code="route_port_unreachable")["text"])
        self.first.cli("app", "update", "local", "--env", "BIND=0.0.0.0:80")
        self.expect("local", "200")
        wait_healthy(self.first, "local", within=10)

    def test_a_published_port_and_a_health_check_with_the_wrong_port(self):
        for name in ("published", "checked"):
            apply_fix(self.first, explain(self.first, name, code="port_unreachable"))
            wait_healthy(self.first, name)
        self.assertIn("localhost", self.first.get("http://127.0.0.1:8081/hosts"))

    def test_errors_of_the_app_come_with_its_log(self):
        self.expect("broken", "500", times=4)
        text = explain(self.first, "broken", code="route_errors")["text"]
        self.assertIn("the app itself", text)
        self.assertIn("no such table", text)
        self.first.cli("exec", "broken", "--", "touch", "/tmp/ok")
        self.expect("broken", "200")
        wait_healthy(self.first, "broken", within=10)

    def test_a_timeout_of_the_route(self):
        self.expect("slow", "504", times=3)
        found = explain(self.first, "slow", code="route_errors")
        self.assertIn("timeout of 1 s", found["text"])
        apply_fix(self.first, found)
        self.expect("slow", "200")
        wait_healthy(self.first, "slow", within=10)

    def test_a_server_that_accepts_nothing(self):
        self.expect("frozen", "200")
        self.first.cli("exec", "frozen", "--", "sh", "-c", "kill -STOP $(cat /tmp/pid)")
        self.assertEqual(self.status("frozen", 1), "000")
        found = explain(self.first, "frozen", code="server_stalled")
        self.assertIn("does not accept", found["text"])
        apply_fix(self.first, found)
        self.expect("frozen", "200")
        wait_healthy(self.first, "frozen")

    def test_a_server_that_never_answers(self):
        self.expect("mute", "000")
        self.assertIn("does not answer", explain(self.first, "mute", code="server_stalled")["text"])

    def test_a_failing_canary_is_rolled_back_by_its_command(self):
        self.deploy("canary", CGI, "--env", f"PAGE={OK}", "--replicas", "2", route=["80"])
        eventually(lambda: self.first.json("app", "info", "canary")["status"] == "running", "the first release")
        self.first.cli("app", "update", "canary", "--canary", "1", "--env", "PAGE=echo Status: 500 Failed; echo")

        def request():
            self.status("canary")
            return explain(self.first, "canary", code="route_errors", within=0)

        found = eventually(request, "the errors of the canary")
        self.assertNotIn("promote", self.first.cli("why", "canary").stdout)
        apply_fix(self.first, found, code=None)
        wait_healthy(self.first, "canary")

    def test_a_domain_is_found_in_any_namespace(self):
        self.deploy("theirs", SERVER, "--namespace", "team")
        self.first.cli("route", "add", "theirs.test", "--app", "theirs", "--port", "80", "--https", "off", "-n", "team")
        self.assertIn("points to app `theirs`", self.first.cli("why", "theirs.test").stdout)

    def test_a_redirect_loop(self):
        def follow():
            words = ["-skL", "--max-redirs", "10", "--noproxy", "*", "--resolve", "looping.test:443:127.0.0.1"]
            self.first.run("curl", *words, "https://looping.test/", code=47)
            return explain(self.first, "looping", code="redirect_loop", within=2)

        self.assertIn("X-Forwarded-Proto", eventually(follow, "the loop")["text"])
        self.first.cli("app", "update", "looping", "--env", f"PAGE={OK}")
        wait_healthy(self.first, "looping", within=10)

    def test_an_unknown_error_is_quoted_but_is_no_finding(self):
        eventually(lambda: "the queue is odd" in str(self.first.json("why", "noisy")["unchecked"]), "the quote")
        self.assertEqual(findings(self.first, "noisy"), [])
        self.assertNotIn("the queue is odd", self.first.cli("doctor", "-o", "json", code=None).stdout)

    def test_a_late_port_and_old_errors_are_no_finding(self):
        self.expect("fine", "200")
        self.assertEqual(self.first.json("why", "fine")["findings"], [])


class Calls(Apps):
    @classmethod
    def deploy_all(cls):
        for name in ("ledger", "archive", "queue", "inventory"):
            cls.deploy(name, SERVER)
        cls.deploy("store", "httpd -f -p 5432 -h /etc")
        cls.deploy("faraway", SERVER, "--namespace", "team")
        policy = ["network", "policy", "create"]
        cls.first.cli(*policy, "books", "--to", "ledger", "--from", "billing")
        cls.first.cli(*policy, "out", "--egress", "--from", "limited", "--to", "archive")
        for name, host in {
            "denied": "ledger",
            "limited": "inventory",
            "reader": "archive",
            "worker": "queue",
            "misdialed": "inventory:8080",
            "mistyped": "inventroy",
            "stranger": "faraway",
            "qualified": "inventroy.inventory.default.hive.internal",
            "selfish": "localhost:5432",
            "unheard": f"{cls.real.network.prefix}.200",
        }.items():
            cls.deploy(name, CALLER, "--env", f"URL=http://{host}")
        cls.deploy("prober", "while :; do nslookup statsd >/dev/null 2>&1; sleep 1; done")

    def fix(self, caller, code, words):
        found = explain(self.first, caller, code=code)
        self.assertIn(words, found["text"])
        apply_fix(self.first, found)
        self.assert_recovers(caller)

    def test_an_ingress_policy_is_named_at_both_ends(self):
        words = "policy `books` blocks the calls from `denied`"
        self.assertIn(words, explain(self.first, "ledger", code="call_blocked")["text"])
        self.fix("denied", "call_blocked", words)
        self.assertEqual(findings(self.first, "ledger"), [])

    def test_an_egress_policy(self):
        self.fix("limited", "call_blocked", "egress policy `out`")

    def test_a_stopped_service_and_one_that_is_scaled_to_zero(self):
        self.first.cli("stop", "archive")
        self.first.cli("app", "scale", "queue", "0")
        self.fix("reader", "callee_down", "is stopped")
        self.fix("worker", "callee_down", "scaled to zero")

    def test_a_closed_port(self):
        self.fix("misdialed", "call_refused", "listens on port 80")

    def test_a_mistyped_name_and_one_of_another_namespace(self):
        self.fix("mistyped", "name_not_found", "`inventory`")
        self.fix("qualified", "name_not_found", "has no service `inventroy`")
        found = explain(self.first, "stranger", code="name_not_found")
        self.assertIn("another namespace", found["text"])
        apply_fix(self.first, found)
        self.fix("stranger", "call_blocked", "the isolation of namespace `team`")

    def test_localhost_for_another_service(self):
        self.fix("selfish", "localhost_call", "`store`")

    def test_an_outside_address_that_does_not_answer(self):
        self.assertIn(".200 get no answer", explain(self.first, "unheard", code="call_unanswered")["text"])

    def test_a_probe_for_an_optional_name_is_no_finding(self):
        # Once this has a finding, the other app has been probing for as long.
        self.deploy("witness", CALLER, "--env", "URL=http://statsd")
        explain(self.first, "witness", code="name_not_found")
        self.assertEqual(self.first.json("why", "prober")["findings"], [])


class Overlay(Apps):
    nodes = 2

    @classmethod
    def deploy_all(cls):
        cls.deploy("far", SERVER, "--constraint", "node.hostname==node2")
        cls.deploy("near", CALLER, "--env", "URL=http://far", "--constraint", "node.hostname==node1")
        cls.deploy("remote", "cat /run/secrets/key", "--tmpfs", "/mnt", "--constraint", "node.hostname==node2")

    def test_a_crash_on_another_node_is_inspected(self):
        # The text comes from a second call, which may miss the deadline for the other node's inspection.
        eventually(lambda: "--secret key" in explain(self.first, "remote", code="missing_file")["text"], "the advice")
        self.first.cli("stop", "remote")

    def test_the_test_traffic_of_doctor_is_no_call_of_an_app(self):
        self.assert_recovers("near")
        eventually(lambda: self.first.cli("logs", "near").stdout.count("called") > 10, "the end of the start")
        for _ in range(4):
            self.assertNotIn("port 9 ", self.first.cli("doctor", code=None).stdout)
        self.assertEqual(self.first.json("why", "near")["findings"], [])

    def test_a_blocked_overlay_is_reported_for_the_caller(self):
        self.assert_recovers("near")
        rules = "table inet block {\nchain input {\ntype filter hook input priority -20;\nudp dport 4789 drop\n}\n}\n"
        self.real[1].run("nft", "-f", "-", stdin=rules)
        self.assertIn("UDP port 4789", explain(self.first, "near", code="overlay_blocks_calls")["text"])
        self.real[1].run("nft", "delete", "table", "inet", "block")
        self.assert_recovers("near")


class Teams(Apps):
    nodes = 3

    @classmethod
    def deploy_all(cls):
        cls.first.cli("cluster", "set", "--down-after", "10s")
        cls.deploy("vault", SERVER, "--constraint", "node.hostname==node3", "--namespace", "bank")
        cls.first.cli("network", "policy", "default", "allow", "--namespace", "bank")
        for name, host in (("guest", "vault.bank"), ("lost", "cache.shop")):
            flags = ("--env", f"URL=http://{host}", "--constraint", "node.hostname==node2", "--namespace", "team")
            cls.deploy(name, CALLER, *flags)
        made = cls.first.json("auth", "token", "create", "--role", "viewer", "--namespace", "team")
        cls.team = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"{cls.first.address}:{cls.first.api_port}"}
        cls.team |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}

    def test_a_callee_on_a_dead_node(self):
        eventually(lambda: "called" in self.first.cli("logs", "guest", "-n", "team").stdout, "the first call")
        connect(self.real, self.real[2], False)
        found = explain(self.first, "guest", "-n", "team", code="call_refused", env=self.team, within=120)
        self.assertIn("a service in another namespace", found["text"])
        connect(self.real, self.real[2], True)

    def test_a_name_that_is_not_in_the_namespace(self):
        self.assertIn(
            "`cache.shop`", explain(self.first, "lost", "-n", "team", code="name_not_found", env=self.team)["text"]
        )
