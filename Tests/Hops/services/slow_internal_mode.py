# SPDX-License-Identifier: Apache-2.0
"""Internal mode on a dev cluster: from the node, through contexts, and from inside real containers."""

import fcntl
import json
import os
import pty
import re
import select
import shlex
import signal
import struct
import sys
import termios
import time

from cluster import ClusterTest
from deployments import PREDICTOR
from stand_in import ServiceTest
from support import CHECKOUT, wait_until

# Starts `hops` where DNS never answers, only /etc/hosts has names, and every service hangs.
ISOLATED = """
import os, socket, subprocess, sys
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
for name in ["hosts", "resolv.conf"]:
    subprocess.run(["mount", "--bind", name, f"/etc/{name}"], check=True)
held = [socket.create_server(("127.0.0.1", port)) for port in (8182, 9200, 3306, 9092)]
held.append(socket.socket(type=socket.SOCK_DGRAM))
held[-1].bind(("127.0.0.1", 53))
for item in held:
    item.set_inheritable(True)
os.execv(sys.argv[1], sys.argv[1:])
"""


class DetectionTest(ServiceTest):
    launcher = ("unshare", "--net", "--mount", sys.executable, "-c", ISOLATED)

    def test_status_ends_within_three_seconds_when_everything_hangs(self):
        self.write("hosts", "127.0.0.1 localhost opensearch mysqld kafka\n")
        self.write("resolv.conf", "nameserver 127.0.0.1\n")
        del self.env["HOPS_STORE"]
        self.env["REST_ENDPOINT"] = "http://127.0.0.1:8182"
        self.assertEqual([row["service"] for row in self.json("status")["services"]], ["store"])
        self.env["SECRETS_DIR"] = str(self.directory)
        start = time.monotonic()
        text = self.hops("status")
        self.assertLess(time.monotonic() - start, 3)
        self.assertIn("Internal mode: active", text)
        self.assertRegex(text, r"store +timeout +- +http://127.0.0.1:8182")
        self.assertRegex(text, r"opensearch +timeout +- +http://opensearch:9200 +name")

    def test_the_gap_report_knows_every_endpoint_that_hops_calls(self):
        pattern = r"\b(?!Open)[A-Z]\w+API\.[a-z]\w+"
        sources = {path.name: path.read_text() for path in (CHECKOUT / "Sources/Hops").rglob("*.swift")}
        listed = set(re.findall(pattern, sources["Gaps.swift"] + sources["Describe.swift"]))
        self.assertEqual(set(re.findall(pattern, "".join(sources.values()))) - listed, set())


class InternalTest(ClusterTest):
    def setUp(self):
        super().setUp()
        del self.env["HOPS_STORE"]

    def inside(self, script, *options):
        """Runs a shell script in a container, and stops at its first failure."""
        return self.hops("terminal", *options, "--", "bash", "-ec", script)

    def inside_each(self, *lines, options=()):
        """Runs `hops` commands in one container. Returns the exit code and the output of each."""
        text = self.inside("".join(f'hops {line} 2>&1 && echo "<0>" || echo "<$?>"\n' for line in lines), *options)
        parts = re.split(r"<(\d+)>\n", text)
        return {line: (int(code), output) for line, output, code in zip(lines, parts[::2], parts[1::2], strict=False)}

    def expect_inside(self, expected, *options):
        results = self.inside_each(*expected, options=options)
        for line, (code, pattern) in expected.items():
            with self.subTest(line):
                self.assertEqual(results[line][0], code, results[line][1])
                self.assertRegex(results[line][1], pattern)
        return "".join(output for _, output in results.values())

    def image(self):
        self.inside("true")
        names = [image["name"] for image in self.hivemind_json("image", "ls")["items"]]
        return next(name for name in names if "hops.invalid/terminal" in name)

    def deploy(self, name, script, *options):
        self.hivemind("app", "deploy", name, "--image", self.image(), *options, "--", "bash", "-c", script)

    def context(self, name, *options):
        token = self.hivemind_json("auth", "token", "create", "--name", name, *options)
        address = self.cluster.nodes[0]["address"].split(":")[0]
        trust = ["--ca-digest", token["authority_digest"], "--token", token["token"]]
        self.hivemind("context", "create", name, "--address", address, *trust)
        return {"HIVEMIND_CONTEXT": name, "HIVEMIND_SOCKET": "", "HIVEMIND_NAMESPACE": ""}

    def apps(self):
        return [app["name"] for app in self.hivemind_json("app", "ls")["items"]]


class TerminalTest(InternalTest):
    def test_a_command_keeps_its_streams_and_exit_code(self):
        data = "".join(f"{n}\r\n" for n in range(200000))
        script = 'tr -d "\\r"; echo "$A" >&2; exit 7'
        run = self.run_hops("terminal", "--env", "A=a b", "--", "sh", "-c", script, stdin=data)
        self.assertTrue(run.stdout == data.replace("\r", ""))
        self.assertEqual((run.returncode, run.stderr), (7, "a b\n"))
        self.assertEqual(self.run_hops("terminal", "--", "missing").returncode, 127)
        self.assertEqual(self.hops("terminal", stdin="echo $((6 * 7))\n"), "42\n")
        self.fails("terminal", "--secret", "missing", "--", "true")
        self.assertEqual(self.apps(), [])

    def test_nothing_is_left_after_a_signal(self):
        for number in [signal.SIGINT, signal.SIGKILL]:
            process = self.start("terminal", "--", "sh", "-c", "echo up; sleep 600")
            self.assertEqual(process.stdout.readline(), "up\n")
            process.send_signal(number)
            self.assertEqual(process.wait(60), 130 if number == signal.SIGINT else -9)
            wait_until(lambda: not self.apps(), "the app is gone")

    def test_the_shell_is_interactive_and_not_logged(self):
        ours, theirs = pty.openpty()
        for descriptor in (ours, theirs):
            self.addCleanup(os.close, descriptor)
        settings = termios.tcgetattr(theirs)
        process = self.start("terminal", stdin=theirs, stdout=theirs, stderr=theirs)

        def talk(keys, expected):
            os.write(ours, keys.encode())
            seen = b""
            while expected.encode() not in seen:
                self.assertTrue(select.select([ours], [], [], 120)[0], f"no {expected!r} in {seen!r}")
                seen += os.read(ours, 4096)

        talk("", "hops:")
        talk("hops status\n", "Internal mode: active")
        talk("hops metrics memory\n", "└──")
        fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", 33, 111, 0, 0))
        process.send_signal(signal.SIGWINCH)
        talk("until stty size | grep '^33'; do sleep 0.1; done\n", "33 111")
        talk("sh -c 'echo $((40 + 2))nd; exec sleep 600'\n", "42nd")
        talk("\x03", "hops:")
        self.assertNotIn("Internal mode", self.hivemind("logs", self.apps()[0]))
        talk("exit 3\n", "exit")
        self.assertEqual(process.wait(60), 3)
        self.assertEqual((termios.tcgetattr(theirs), self.apps()), (settings, []))


class VerbsTest(InternalTest):
    def test_an_operator_and_a_viewer_see_only_their_namespace(self):
        talker = "trap exit TERM; echo one; printf 'two\\033[2J db://a:hunter%s@b\\n' 2; while sleep 0.5; do :; done"
        self.deploy("web", talker, "--replicas", 2, "--env", "PLAIN=hunter1")
        self.env["HIVEMIND_NAMESPACE"] = "other"
        self.deploy("private", talker, "--label", "hops.service=grafana")
        foreign = self.json("cluster", "pods")[0]["id"]
        self.env |= self.scope
        self.addCleanup(self.hivemind, "app", "delete", "private", "--yes", "--namespace", "other")
        self.assertEqual([pod["name"] for pod in self.json("cluster", "pods", "other")], ["private.1"])
        self.assertEqual([pod["name"] for pod in self.json("cluster", "pods")], ["web.1", "web.2"])
        before = {pod["id"] for pod in self.json("cluster", "pods")}

        common = {
            "status": (0, r"(?s)Internal mode: active.*Alerts: \d+ open.*hivemind +healthy +\d+ ms"),
            "cluster pods -A": (0, rf"web.2 +{self.namespace} +yes +running"),
            "cluster pods other": (5, "error: "),
            "cluster services": (0, rf"web +web +- +2/2 +web.{self.namespace}.hive.internal"),
            "cluster logs web.1 --tail 1": (0, r"\Atwo\\u\{1b\}\[2J db://a:\*+@b\n\Z"),
            "cluster logs deployment/web --since 1h": (0, r"web.2 \| one"),
            f"cluster logs {foreign}": (6, "error: no app"),
            "cluster describe web": (0, r"PLAIN: \*+\n"),
            "cluster describe pod web.1": (0, r"(?s)kind: pod\nwhy: .*PLAIN: \*"),
            "cluster describe svc/web --json": (0, '"kind": "service"'),
            "cluster describe gadget web": (2, "unknown kind"),
            "cluster restart web": (2, "--confirm"),
            "cluster scale web --replicas 3": (2, "--confirm"),
            "metrics cpu": (0, r"(?s)note: cannot find Prometheus.*web.1 +[\d.]+%"),
            "metrics memory web.2": (0, r"-\nweb.2 .*iB +-\n\Z"),
            "metrics cpu -n other": (5, "error: "),
            "metrics query 'count(hivemind_task_memory_bytes)'": (0, "showing Hivemind's"),
            "metrics query 'rate(x[5m])'": (2, "error: "),
            "metrics alerts": (0, "showing Hivemind's alerts"),
            "certs status": (0, "only an admin"),
            "certs renew --confirm": (5, "only an admin"),
            "config dump": (0, f"namespace: {self.namespace}"),
            "config services": (0, r"\(none\)"),
        }
        denied = {
            f"cluster {words}": (5, "error: ")
            for words in ["restart web --confirm", "scale web --replicas 3 --confirm", "describe web --show-secrets"]
        }
        for role, expected in [("viewer", common | denied), ("operator", common)]:
            self.assertNotRegex(self.expect_inside(expected, "--identity", role), "private|hunter|grafana")
        self.assertEqual({pod["id"] for pod in self.json("cluster", "pods")}, before)
        self.assertIn(
            "hunter1", self.inside("hops cluster describe web --show-secrets; hops cluster restart web --confirm")
        )
        self.assertFalse({pod["id"] for pod in self.json("cluster", "pods") if pod["ready"]} & before)
        self.assertEqual([line["text"] for line in self.json("cluster", "logs", "web.1")][0], "one")
        follower = self.start("cluster", "logs", "web.1", "-f", "--json")
        self.assertEqual(json.loads(follower.stdout.readline())["text"], "one")
        query = 'count(hivemind_task_memory_bytes{app="web"})'
        wait_until(lambda: [row["value"] for row in self.json("metrics", "query", query)] == [2], "metrics exist", 120)

        viewer = self.context("vera", "--role", "viewer", "--namespace", self.namespace)
        self.assertEqual({pod["app"] for pod in self.json("cluster", "pods", env=viewer)}, {"web"})
        self.fails("terminal", "--", "true", env=viewer, code=5)
        limited = self.context("lena", "--role", "operator", "--namespace", self.namespace, "--without", "secret")
        self.fails("cluster", "describe", "web", "--show-secrets", env=limited, code=5)
        operator = self.context("otto", "--role", "operator", "--namespace", self.namespace)
        self.assertIn("Internal mode: active", self.hops("terminal", "--", "hops", "status", env=operator))

    def test_an_admin_renews_certificates_and_describes_the_rest(self):
        self.deploy("web", "trap exit TERM; while sleep 0.5; do :; done")
        self.hivemind("route", "add", "shop.test", "--app", "web", "--port", 80)
        self.addCleanup(self.hivemind, "route", "delete", "shop.test", "--yes")
        # The route is listed even before its certificate is issued.
        node, route = self.json("certs", "status")
        wait_until(lambda: self.json("certs", "status")[1]["status"] == "valid", "the route has a certificate")
        self.assertEqual((node["kind"], node["status"], route["name"]), ("node", "valid", "shop.test"))
        self.fails("certs", "renew", code=2)
        self.fails("certs", "renew", "missing", "--confirm", code=6)
        (renewed,) = self.json("certs", "renew", "--confirm")
        self.assertNotEqual(renewed["serial"], node["serial"])

        self.hivemind("config", "set", "settings", stdin="hunter1")
        self.hivemind("job", "run", "once", "--image", self.image(), "--", "sh", "-c", "echo done")
        wait_until(lambda: "done" in self.hops("cluster", "logs", "once"), "the job has logged")
        for words in [f"node/{node['name']}", "route shop.test", "configmap settings", "job/once", "once"]:
            self.assertNotRegex(self.hops("cluster", "describe", *words.split()), "hunter|aHVudGVy")
        gaps = self.json("update", "--check")["gaps"]
        self.assertEqual({gap["gap"] for gap in gaps}, {"no verb"})
        self.assertIn("/v1/quotas", [gap["name"] for gap in gaps])

    def test_an_app_is_scaled_and_its_network_policies_are_described(self):
        self.deploy("web", "trap exit TERM; while sleep 0.5; do :; done")
        self.fails("cluster", "scale", "web", "--replicas=1001", "--confirm", code=2)
        self.assertIn("is a pod", self.fails("cluster", "scale", "web.1", "--replicas=2", "--confirm", code=2))
        self.assertEqual(self.json("cluster", "scale", "deployment/web", "--replicas=2", "--confirm")["replicas"], 2)
        wait_until(lambda: [pod["ready"] for pod in self.json("cluster", "pods")] == [True, True], "both are ready")

        self.assertEqual(self.json("cluster", "describe", "networkpolicy"), [])
        for name, words in [("in", "--to web --from api"), ("out", "--egress --from web --to db")]:
            self.hivemind("network", "policy", "create", name, *words.split())
            self.addCleanup(self.hivemind, "network", "policy", "rm", name, "--yes")
        policies = self.json("cluster", "describe", "netpol")
        self.assertEqual([(p["name"], p["direction"]) for p in policies], [("in", "ingress"), ("out", "egress")])
        self.assertRegex(self.hops("cluster", "describe", "networkpolicy/out"), "(?s)direction: egress.*from: web")
        self.fails("cluster", "describe", "networkpolicy", "absent", code=6)

    def test_an_external_service_is_found_by_its_name(self):
        for name, place in [("prometheus-server", "192.0.2.7"), ("mysqld", "192.0.2.8:3307")]:
            self.hivemind("service", "create", name, "--external", place)
        addresses = [row["address"] for row in self.json("config", "services")]
        self.assertEqual(addresses, ["mysql://192.0.2.8:3307", "http://192.0.2.7:80"])
        self.assertRegex(self.hops("cluster", "services"), r"mysqld +\(external\).*192.0.2.8:3307")

    def test_services_are_found_by_label_and_name_from_inside_and_outside(self):
        self.image()
        self.hivemind("secret", "set", "prometheus-token", stdin="hunter1")
        process = self.start("terminal", "--program", "prometheus", "--", "sh", "-c", "echo up; cat")
        process.stdout.readline()
        image = self.hivemind_json("app", "ls")["items"][0]["image"]
        process.communicate("")
        script = "cd /tmp; touch c; exec prometheus --config.file c --storage.tsdb.path d --web.listen-address :"
        for name, port, labels in [("prometheus", 9090, []), ("tsdb", 81, ["--label", "hops.service=prometheus"])]:
            options = ["--image", image, "--health-http", f":{port}/-/ready", *labels]
            self.hivemind("app", "deploy", name, *options, "--", "sh", "-c", f"{script}{port}")
            row = rf"prometheus +healthy +\d+ ms +http://{name}\.\S+:{port} +{'label' if labels else 'name'}"
            self.assertRegex(self.hops("status", "--timeout", 30), row)
            self.assertEqual(self.json("metrics", "query", "6*7")[0]["value"], 42)
            expected = {"status --timeout 30": (0, row), "metrics query '6*7'": (0, r"\{\} +42")}
            self.expect_inside(expected | {"config services": (0, r"token \*+")})
        viewer = self.context("vic", "--role", "viewer", "--namespace", self.namespace)
        self.assertIn("operator's token", self.fails("metrics", "query", "1", env=viewer, code=5))

    def test_the_store_and_model_serving_need_no_configuration(self):
        self.setup_store("--python", "/usr/bin/python3")
        self.inside(f"""
            hops fg create sales --primary-key id --features id:int,amount:double --online
            echo '[{{"id": 1, "amount": 2.5}}]' | hops fg insert sales
            mkdir sum; echo 100 > sum/factor; echo {shlex.quote(PREDICTOR)} > sum/predictor.py
            hops model register sum sum
        """)
        reading = {
            "status --timeout 30": (0, r"store +healthy"),
            "metrics fg sales": (0, "1 row"),
            "model list": (0, "sum"),
            "model info sum": (0, "sum"),
            "update --check": (0, r"the store \(\d+ operations\)"),
        }
        self.expect_inside(
            reading
            | {
                "fg materialize sales": (0, "sales"),
                "fg materialize-online sales": (0, "sales"),
                "deployment create sum --replicas 2 --resources cpu=0.5,memory=256m": (0, "store's image"),
                "deployment list": (0, "Running"),
                "deployment status sum": (0, "Running"),
                "deployment predict sum '[1, 2]'": (0, r"\[\s*3\s*\]"),
                "deployment logs sum": (0, "predict 200"),
                "cluster restart sum --confirm": (0, "Restarted"),
            }
        )
        # No data service runs here, so each verb falls back or says what is missing.
        falling_back = ["hdfs status", "hdfs ls /", "hdfs du /", "rondb status", 'rondb query "SELECT 1"']
        falling_back += [
            "registry images",
            "registry tags hops.invalid/terminal",
            "consul services",
            "consul health sum",
        ]
        missing = ["kafka topics", "kafka describe t", "kafka lag g", "search indices", "search query i q"]
        missing += ["spark status", "spark logs a", "spark history --app a", "airflow dags", "airflow status d"]
        missing += ["airflow trigger d"]
        self.expect_inside(
            dict.fromkeys(falling_back, (0, "note: cannot find"))
            | dict.fromkeys(missing, (3, "error: cannot find"))
            # The client libraries load, and find nothing at the container's own address.
            | {f"{verb} --url 127.0.0.1:1 --timeout 2": (3, "127.0.0.1:1") for verb in ["kafka topics", "rondb status"]}
        )
        self.expect_inside(reading | {"fg delete sales": (5, "error: ")}, "--identity", "viewer")
