# SPDX-License-Identifier: Apache-2.0
"""The commands of the model manager, typed into a program named `mllm`, against a node and a mock hub."""

import contextlib
import hashlib
import http.server
import json
import select
import ssl
import subprocess
import threading
import time

from nodes import DEADLINE, PROGRAMS, Node, NodeTest, eventually

from models.model_hub import CHAT, EMBEDDING, GGUF, IMAGE, ModelHub

DEFINITION = "name: {name}\nruntime: vllm\nimage: vllm:{version}\nweights: tiny-chat\nreplicas: 2\n"


class Receiver(http.server.BaseHTTPRequestHandler):
    """Records what is posted, and answers every GET with `server.content`."""

    def log_message(self, *_):
        pass

    def do_GET(self):
        self.server.authorizations.append(self.headers["Authorization"])
        self.send_response(200)
        self.send_header("Content-Length", str(len(self.server.content)))
        self.end_headers()
        self.wfile.write(self.server.content)

    def do_POST(self):
        self.server.posts.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.do_GET()


class ManagerTest(NodeTest):
    """The tests of a class share one node, which has the weights `tiny-chat`."""

    @classmethod
    def setUpClass(cls):
        cls.hub = cls.enterClassContext(ModelHub())
        cls.host = cls.enterClassContext(Node("--min-healthy", "100ms", tls=True, env={"HF_ENDPOINT": cls.hub.url}))
        cls.home = cls.host.directory
        (cls.home / "bin").mkdir()
        (cls.home / "bin/mllm").symlink_to(PROGRAMS / "hivemind")
        cls.host.env["PATH"] = f"{cls.home}/bin:{cls.host.env['PATH']}"
        cls.mllm(f"weights install {CHAT} --watch")

    @classmethod
    def mllm(cls, line, **options):
        return cls.host.run("sh", "-c", f"exec mllm {line}", **options)

    def json(self, line, **options):
        return json.loads(self.mllm(f"{line} -o json", **options).stdout)

    def names(self, line, key="name"):
        return [item[key] for item in self.json(line)["items"]]

    def check(self, table, **options):
        """Each row is a command line and the texts that it must print."""
        for line, *texts in table:
            with self.subTest(line):
                done = self.mllm(line, **options)
                for text in texts:
                    self.assertIn(text, done.stdout + done.stderr)

    def background(self, line):
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "bufsize": 0}
        process = subprocess.Popen(["sh", "-c", f"exec mllm {line}"], env=self.host.env, cwd=self.home, **streams)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def read_until(self, process, text):
        seen, end = b"", time.monotonic() + DEADLINE
        while text.encode() not in seen:
            is_ready = select.select([process.stdout], [], [], max(0, end - time.monotonic()))[0]
            self.assertTrue(is_ready and (piece := process.stdout.read(65536)), f"no {text!r} in {seen!r}")
            seen += piece
        return seen.decode()

    def write(self, name, text, mode=0o644):
        (self.home / name).write_text(text)
        (self.home / name).chmod(mode)
        return name

    def definition(self, name, version=1):
        return self.write(f"{name}.yaml", DEFINITION.format(name=name, version=version))

    def serve(self, name):
        self.addCleanup(self.mllm, f"models delete {name} --yes")
        self.mllm(f"models apply -f {self.definition(name)}")

    def tasks(self, name):
        return [task for task in self.host.api("GET", f"/v1/tasks?app={name}")["items"] if task["state"] == "running"]

    def hold_downloads(self, name):
        """Adds a model whose files no node has, and whose download waits for `hub.downloads`."""
        self.hub.models[f"acme/{name}"] = self.hub.models[CHAT] | {"files": {"model.safetensors": name.encode() * 99}}
        self.hub.downloads.clear()
        self.addCleanup(self.hub.downloads.set)
        self.addCleanup(self.mllm, f"weights delete {name} --yes", code=None)

    def preempt(self, name, code, finish):
        """Installs a model while `busy` is served. `finish` gets the CLI's process and ends the download."""
        self.hold_downloads(name)
        install = self.background(f"weights install acme/{name} --preempt-active")
        eventually(lambda: name in self.names("weights list"), "the download")
        self.assertEqual((self.json("models get busy")["state"], self.tasks("busy")), ("inactive", []))
        finish(install)
        self.assertEqual(install.wait(DEADLINE), code, install.stdout.read())
        self.assertEqual(self.json("models get busy")["replicas"]["ready"], 2)

    def receiver(self, content=b"", tls=False):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        server.posts, server.authorizations, server.content = [], [], content
        server.url = f"http{'s' * tls}://127.0.0.1:{server.server_port}"
        if tls:
            key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.pem"
            self.host.run("sh", "-c", f"openssl req -x509 {key} -subj /CN=test -addext subjectAltName=IP:127.0.0.1")
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.home / "tls.pem", self.home / "tls.key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return server


class Commands(ManagerTest):
    def test_a_model_is_written_validated_applied_inspected_and_deleted(self):
        self.mllm(f"weights install {GGUF} --name tiny2-5")
        self.mllm("models init --id tiny2.5 > tiny.yaml")
        self.assertEqual(self.json("models init --id tiny2.5")["runtime"], "llama.cpp")
        self.check([("models validate tiny.yaml", "pass"), ("models diff -f tiny.yaml", "tiny2-5")])
        self.assertEqual(self.names("models list"), [])
        self.mllm("models apply tiny.yaml --watch")
        task = self.tasks("tiny2-5")[0]["id"]
        self.check([
            ("status --namespace ai", "node1"),
            ("models list", "tiny2-5", "running"),
            ("models list -o table", "RUNTIME"),
            ("-o yaml models list", "name: tiny2-5"),
            ("models list -o 'jsonpath={.items[0].runtime}'", "llama.cpp"),
            ("models get tiny2.5", ".gguf"),
            ("models describe tiny2.5", task),
            ("models history tiny2.5", "first release"),
            ("rollout status tiny2.5", "was rolled out"),
            ("rollout status", "no rollout is in progress"),
            ("runtime status", "tiny2-5"),
            ("runtime diagnose", "tiny2-5"),
            ("runtime diagnose tiny2-5", "tiny2-5"),
            ("runtime scale tiny2-5 --replicas 2", "2/2"),
            ("runtime exec tiny2-5 -- echo inside", "inside"),
            ("audit list --since 1h", "scale", "tiny2-5"),
        ])  # fmt: skip
        self.assertEqual(self.names("--namespace other models list"), [])
        logs = self.mllm(f"runtime logs {task}").stdout
        for container in ["kserve", "tiny2-5"]:
            self.assertEqual(self.mllm(f"runtime logs {task} --container {container}").stdout, logs)
        self.check([(f"runtime logs {task} --container other", "no container `other`", "tiny2-5")], code=6)
        self.read_until(self.background("runtime events --since 10m"), "tiny2-5")
        watchers = [self.background(line) for line in ["runtime status --watch", "--watch models list"]]
        events = self.background("runtime events --since 1s")
        self.read_until(events, "live events follow")
        for watcher in watchers:
            self.read_until(watcher, "running")
        self.mllm("models deactivate tiny2.5")
        for watcher in watchers:
            self.read_until(watcher, "inactive")
        self.mllm("models delete tiny2.5 --yes")
        self.assertEqual(self.names("models list"), [])
        self.mllm("weights delete tiny2-5 --yes")
        self.assertEqual(self.names("weights list"), ["tiny-chat"])

    def test_blue_green_promotion_runs_both_versions_and_keeps_the_old_one(self):
        self.serve("blue")
        canary = f"models apply -f {self.definition('blue', 2)} --canary 1"
        self.check([(canary,), ("rollout status blue", "waiting as a canary")])
        self.mllm("models promote blue --strategy sideways", code=2)
        self.assertNotRegex(self.mllm("models promote blue --strategy blue-green").stderr, "abort|rolling back")
        rollout = self.json("rollout status blue")["rollout"]
        self.assertEqual((rollout["state"], "kept_until" in rollout), ("succeeded", True))
        self.assertEqual(sorted(task["image"] for task in self.tasks("blue")), ["vllm:1", "vllm:1", "vllm:2", "vllm:2"])

    def test_the_daemon_finishes_the_promotion_of_a_killed_client(self):
        self.serve("killed")
        self.mllm(f"models apply -f {self.definition('killed', 2)} --canary 1")
        client = self.background("models promote killed --strategy blue-green")
        self.read_until(client, "removing the canary")
        client.kill()
        eventually(lambda: [task["image"] for task in self.tasks("killed")].count("vllm:2") == 2, "the new replicas")

    def test_blue_green_promotion_without_a_canary_replaces_the_replicas(self):
        self.serve("green")
        before = {task["id"] for task in self.tasks("green")}
        self.check([("models promote green --strategy blue-green", "has no canary")])
        rollout = self.json("rollout status green")["rollout"]
        self.assertEqual((rollout["state"], "kept_until" in rollout), ("succeeded", True))
        self.assertEqual(len({task["id"] for task in self.tasks("green")} - before), 2)

    def test_the_yaml_of_a_model_is_its_definition(self):
        common = {"name": "again", "image": "server:1", "replicas": 1, "load_time": "10m"}
        for definition in [
            {"runtime": "vllm", "weights": "tiny-chat", "context": 512, "arguments": ["--seed", "1.10"]},
            {"runtime": "llama.cpp", "fetch": "a/b", "resources": {"cpus": 0.5}, "arguments": ["-t", "3"]},
            {
                "runtime": "ollama",
                "fetch": "a:1",
                "cache": "c",
                "context": 64,
                "env": {"A": "no"},
                "order": "stop-first",
            }
            | {"resources": {"cpus": 1, "memory": "64m"}},
            {"runtime": "custom", "command": ["serve", "80"], "port": 80, "health": "/up", "called": "other"}
            | {"weights": "tiny-chat", "mount": "/w", "arguments": ["{name}"]},
        ]:
            with self.subTest(definition["runtime"]):
                self.addCleanup(self.mllm, "models delete again --yes", code=None)
                self.mllm("models apply -f - --no-wait", stdin=json.dumps(common | definition))
                self.assertEqual(self.json("models get again --definition"), common | definition)
                before = self.host.api("GET", "/v1/apps/again")["services"][0]["spec"]
                self.mllm("models apply -f - --no-wait", stdin=self.mllm("models get again -o yaml").stdout)
                self.assertEqual(self.host.api("GET", "/v1/apps/again")["services"][0]["spec"], before)
                self.doCleanups()

    def test_weights_are_described_verified_and_cleaned_up(self):
        self.serve("user")
        self.check([
            ("hf search tiny", CHAT, IMAGE),
            ("hf cache refresh", "tiny"),
            ("hf collections", "COLLECTION"),
            (f"hf describe {GGUF}", "tiny-Q4_K_M.gguf", "COMPATIBLE", "recommended definition", "runtime: llama.cpp"),
            (f"weights install {EMBEDDING}", "proposed runtime: tei on the CPU"),
            ("weights list", "tiny-embed", "ready"),
            ("weights info tiny-embed", "model.safetensors"),
            ("weights usage", "node1"),
            ("weights verify tiny-embed", "tiny-embed"),
        ])  # fmt: skip
        self.assertNotIn(IMAGE, self.names("hf search tiny --compatible", "model"))
        proposed = self.json("models init --weights tiny-embed")
        self.mllm("models init --weights tiny-embed > embed.yaml")
        self.check([("models validate embed.yaml", "fits on node1")])
        self.assertEqual((proposed["runtime"], proposed.get("resources", {}).get("gpus")), ("tei", None))
        for line in ["cleanup orphaned-weights", "weights prune"]:
            self.mllm(f"weights install {EMBEDDING}")
            self.assertEqual(self.names(f"{line} --dry-run"), ["tiny-embed"])
            self.assertIn("tiny-embed", self.names("weights list"))
            self.mllm(f"{line} --yes")
            self.assertEqual(self.names("weights list"), ["tiny-chat"])

    def test_an_installation_is_a_job(self):
        self.hold_downloads("job")
        self.check([
            ("weights install acme/job --no-wait", "job.install"),
            ("jobs list", "job.install", "running"),
            ("jobs get job.install", "acme/job"),
            ("jobs describe job.install", "acme/job"),
            ("jobs cancel job.install", "job.install"),
        ])  # fmt: skip
        self.assertNotIn("job", self.names("weights list"))
        self.mllm("weights install acme/job --no-wait")
        self.hub.lost.add("acme/job")
        self.addCleanup(self.hub.lost.clear)
        self.hub.downloads.set()
        self.mllm("jobs watch job.install", code=1)
        self.hub.lost.clear()
        self.hub.downloads.clear()
        self.mllm("jobs retry job.install --no-wait")
        logs = self.background("jobs logs job.install --follow")
        self.read_until(logs, "model-job on node1")
        self.hub.downloads.set()
        self.check([("jobs watch job.install", "completed")])
        self.assertEqual(logs.wait(DEADLINE), 0)

    def test_a_preempted_model_returns_after_the_installation(self):
        self.serve("busy")
        before = self.tasks("busy")
        self.mllm("weights install acme/absent --preempt-active", code=6)
        self.mllm(f"weights install {GGUF} --preempt-active --no-wait", code=2)
        self.assertEqual([task["id"] for task in self.tasks("busy")], [task["id"] for task in before])
        self.preempt("success", 0, lambda _: self.hub.downloads.set())

    def test_secrets_notifications_and_backups(self):
        slack = self.receiver()
        self.mllm("secrets set hub-token", stdin="value")
        self.check([
            ("secrets list", "hub-token"),
            ("secrets get hub-token", "hub-token"),
            (f"notify set --slack-webhook {slack.url}/hook", "`slack`"),
            ("backup run", ".sqlite"),
        ])  # fmt: skip
        self.assertIn("text", slack.posts[0])
        self.mllm("notify rm slack --yes")
        (snapshot,) = [item for item in self.json("backup list")["items"] if item["kind"] == "manual"]
        self.mllm("secrets delete hub-token --yes")
        self.assertEqual(self.names("secrets list"), [])
        restored = self.keep(Node())
        self.mllm(f"backup restore {snapshot['path']} --data-dir {restored.data}")
        self.assertEqual([item["name"] for item in restored.start().json("secret", "ls")["items"]], ["hub-token"])

    def test_server_token_and_contexts(self):
        made = self.host.json("auth", "token", "create", "--role", "viewer", "--name", "guest")
        token, digest, server = made["token"], made["authority_digest"], f"https://127.0.0.1:{self.host.api_port}"
        remote = {"HIVEMIND_SOCKET": str(self.home / "absent.sock"), "HIVEMIND_CONFIG_DIR": str(self.home / "remote")}
        access = f"--server {server} --token {token}"
        self.check([(f"status {access}", "node1"), (f"{access} auth whoami", "guest")])
        self.mllm(f"weights delete tiny-chat --yes {access}", code=5)
        self.mllm(f"status --server {server}", code=4)
        for line in [f"status --token {token}", "status --server", f"backup restore a.sqlite {access}"]:
            self.mllm(line, code=2)
        self.check([(f"status {access}", digest, "--ca-digest")], env=remote, code=2)
        self.mllm(f"status {access} --ca-digest {'0' * 64}", env=remote, code=4)
        variables = {"HIVEMIND_SERVER": server, "HIVEMIND_TOKEN": token, "HIVEMIND_CA_DIGEST": digest}
        self.assertEqual(self.json("auth whoami", env=remote | variables)["name"], "guest")
        remote["HIVEMIND_SOCKET"] = ""
        self.check([
            (f"config set-context prod {access} --ca-digest {digest}", "`prod` saved"),
            (f"login {access} --ca-digest {digest}", "logged in"),
            ("config current-context", "default"),
            ("config use-context prod", "prod"),
            ("config current-context", "prod"),
            ("config view", "prod", "default"),
            ("--context default weights list", "tiny-chat"),
            (f"status {access}", "node1"),
        ], env=remote)  # fmt: skip
        overridden = remote | {"HIVEMIND_SOCKET": str(self.host.socket)}
        self.check([("config use-context prod", "HIVEMIND_SOCKET")], env=overridden)
        for namespace, expected in [("ai", []), ("''", ["tiny-chat"])]:
            self.mllm(f"config set-context prod --namespace {namespace}", env=remote)
            self.assertEqual([item["name"] for item in self.json("weights list", env=remote)["items"]], expected)
        second = self.host.json("auth", "token", "create", "--name", "second")["token"]
        self.mllm(f"config set-context --current --token {second}", env=remote)
        self.mllm("config set-context prod --token hm_short", env=remote, code=2)
        self.mllm("config set-context absent --namespace ai", env=remote, code=6)
        self.assertEqual(self.json("auth whoami", env=remote)["name"], "second")
        (self.home / "ssh").mkdir()
        saved = {"contexts": [{"name": "far", "addresses": ["ssh 127.0.0.1"], "digest": ""}]}
        self.write("ssh/contexts.json", json.dumps(saved), 0o600)
        rows = [
            (f"{line} far --token {token}", "takes no token") for line in ["status --context", "config set-context"]
        ]
        self.check(rows, env={"HIVEMIND_CONFIG_DIR": str(self.home / "ssh")}, code=2)
        self.assertNotIn(token, self.mllm("config view -o yaml", env=remote).stdout)
        self.check(
            [(f"config set-context near {access}", "saved")], env={"HIVEMIND_CONFIG_DIR": str(self.home / "near")}
        )

    def test_completion_in_each_shell(self):
        shells = {
            "bash": 'source <(mllm completion bash); read -ra COMP_WORDS <<<"$0"; COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); '
            '$(complete -p mllm | cut -d" " -f5); echo "${COMPREPLY[@]}"',
            "zsh": 'autoload compinit; compinit -uD; source <(mllm completion zsh); compadd() { print -- "${@:2}" }; '
            "words=(${=0}); CURRENT=$#words; $_comps[mllm]",
            "fish": "mllm completion fish | source; complete -C $argv[1]",
        }
        lines = {
            "wei": ["weights"],
            "models prom": ["promote"],
            "cleanup o": ["orphaned-weights"],
            "hf cache r": ["refresh"],
        }
        lines |= {"weights install --pre": ["--preempt-active"], "--namespace default weights verify ti": ["tiny-chat"]}
        for shell, script in shells.items():
            for line, expected in lines.items():
                with self.subTest(shell=shell, line=line):
                    self.assertEqual(self.host.run(shell, "-c", script, f"mllm {line}").stdout.split(), expected)

    def test_an_installation_is_watched_without_a_terminal(self):
        self.hold_downloads("slow")
        self.mllm("weights install acme/slow --no-wait")
        self.assertEqual(self.mllm("__complete jobs logs sl").stdout, "slow.install\n")
        watch = self.background("jobs watch slow.install")
        self.read_until(watch, "slow.install: 0 % fetching on node1")
        self.hub.downloads.set()
        self.read_until(watch, "completed")
        self.check([("cleanup orphaned-weights --dry-run", "slow", "nothing was changed")])

    def test_runtime_events_have_times_and_say_each_state_once(self):
        events = self.background("runtime events --since 0s")
        self.read_until(events, "live events follow")
        self.serve("told")
        self.mllm("models deactivate told")
        seen = self.read_until(events, "model told: model.deactivation.completed")
        lines = seen[: seen.rindex("\n") + 1].strip().splitlines()
        for line in lines:
            self.assertRegex(line, r"^\d{4}-\S+Z  \w+ \S+: \S")
        for task in {line.split()[2] for line in lines if line.split()[1] == "task"}:
            states = [line.partition(task)[2] for line in lines if task in line]
            self.assertTrue(all(a != b for a, b in zip(states, states[1:], strict=False)), states)

    def test_a_plugin_gets_the_program_that_it_is_named_after(self):
        for name, words in [("mllm-sizes", "weights list"), ("hivemind-sizes2", "model ls")]:
            self.write(f"bin/{name}", f'#!/bin/sh\nbasename "$HIVEMIND_CLI"\n"$HIVEMIND_CLI" {words}\n', 0o755)
            self.addCleanup((self.home / "bin" / name).unlink)
            program, _, verb = name.partition("-")
            for done in (self.mllm(verb), self.host.cli(verb)):
                self.assertRegex(done.stdout, rf"(?s)^{program}\n.*tiny-chat")

    def test_plugins(self):
        script = '#!/bin/sh\nprintf "[%s]" "$@" "$HIVEMIND_NAMESPACE"\nexit 42\n'
        for name in ["mllm-one", "hivemind-two", "hivemind-status", "hivemind-fleet", "hivemind-log"]:
            self.write(f"bin/{name}", script, 0o755)
        done = self.mllm("--namespace ai one -o 'a b' --token '' --help", code=42)
        self.assertEqual(done.stdout, "[-o][a b][--token][][--help][ai]")
        self.mllm("two", code=42)
        self.host.cli("one", code=42)
        self.check([("status", "node1"), ("plugin list", "hidden by a built-in command")])
        self.assertEqual(sorted(self.names("plugin list")), ["one", "status", "two"])
        self.mllm("plugin remove one", code=7)
        self.write("mllm-who.sh", '#!/bin/sh\nexec "$HIVEMIND_CLI" auth whoami\n')
        token = self.host.json("auth", "token", "create", "--name", "plugin-user")["token"]
        self.check([
            ("plugin install ./mllm-who.sh", "`who` installed"),
            (f"--server 127.0.0.1:{self.host.api_port} --token {token} who", "plugin-user"),
            ("plugin remove who", "removed"),
        ])  # fmt: skip
        self.check([("who", "not a command")], code=2)
        site, trust = self.receiver(script.encode(), tls=True), {"SSL_CERT_FILE": str(self.home / "tls.pem")}
        install, checksum = f"plugin install {site.url}/hivemind-web", hashlib.sha256(script.encode()).hexdigest()
        for line, code, env in [
            (install, 2, trust),
            (f"{install} --sha256 {'0' * 64}", 1, trust),
            (f"{install} --sha256 {checksum}", 1, {}),
            (f"{install} --sha256 {checksum} --name ../up", 2, trust),
            (f"{install} --sha256 {checksum} --name models", 7, trust),
            (f"{install.replace('https', 'http')} --sha256 {checksum}", 2, trust),
        ]:
            self.mllm(line, code=code, env=env)
        self.mllm("web", code=2)
        self.mllm(f"{install} --sha256 {checksum}", env=trust)
        self.mllm("web", code=42)

    @contextlib.contextmanager
    def policy(self, rules):
        done = self.mllm("policy apply -f -", stdin=f"name: rule\n{rules}\n")
        try:
            yield done
        finally:
            self.mllm("policy delete rule --yes")

    def test_policies_are_enforced_on_every_path(self):
        self.serve("ruled")
        self.write("policy.yaml", "name: rule\nlicenses: {deny: [apache-2.0]}\n")
        self.check(
            [("policy apply policy.yaml --dry-run", "would be created", "app `ruled` breaks", "model `tiny-chat`")]
        )
        self.assertEqual(self.names("policy list"), [])
        self.check(
            [("policy apply -f -", "standard input:2: `modles`", "`models`")], stdin="name: a\nmodles: {}", code=2
        )
        for rules in ["models: {allow: [other/*]}", "hubs: {allow: [hub.example]}", "max_size: 1k"]:
            with self.subTest(rules), self.policy(rules):
                self.check([(f"weights install {GGUF}", "rejected by policy `rule`")], code=5)
        with self.policy("namespaces: [ai]\nlicenses: {allow: [apache-2.0]}"):
            self.assertEqual(
                self.host.http("POST", "/weights/install?namespace=ai", {"hfModelId": IMAGE, "endpoint": self.hub.url})[
                    0
                ],
                403,
            )
            self.check([(f"weights install {IMAGE} --namespace ai", "cc-by-nc-4.0")], code=5)
            self.assertEqual(self.names("policy list --namespace default"), [])
            self.check([("policy apply -f -", "unchanged")], stdin=self.mllm("policy get rule -o yaml").stdout)
            self.check([("policy rm rule --dry-run", "would delete"), ("policy list", "allow [apache-2.0]")])
            token = self.host.json("auth", "token", "create", "--role", "operator")["token"]
            for line in ["policy apply policy.yaml", "policy delete rule --yes"]:
                self.mllm(f"{line} --server 127.0.0.1:{self.host.api_port} --token {token}", code=5)
        self.assertEqual(self.names("weights list"), ["tiny-chat"])
        for rules in ["runtimes: {deny: [vllm]}", "images: {allow: [ghcr.io]}"]:
            with self.subTest(rules), self.policy(rules):
                self.mllm(f"models apply {self.definition('ruled', 2)}", code=5)
        with self.policy("licenses: {deny: [apache-2.0]}"):
            self.check([("models validate ruled.yaml", "rejected by policy")], code=2)
            self.check([(line, "license `apache-2.0` is denied") for line in [
                "runtime scale ruled 3",
                "restart ruled",
                "app rollback ruled --to 1",
                "deploy other --image nginx --volume model-tiny-chat:/m",
                "job run train --image nginx --volume model-tiny-chat:/m",
                f"weights install {IMAGE} --preempt-active",
            ]], code=5)  # fmt: skip
            self.assertEqual(len(self.tasks("ruled")), 2)
            self.mllm("runtime scale ruled 1")
            self.mllm("models deactivate ruled")
            self.mllm("models activate ruled", code=5)
        self.mllm("models activate ruled")
        self.check([("audit list --since 1h", "admission")])
