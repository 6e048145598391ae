# SPDX-License-Identifier: Apache-2.0
"""`app source`: private repositories, permissions, builds, failover, Gitea, and the how-tos for CI."""

import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import databases
from git_servers import GIT_ENV, Repository, SourceTest, compose
from nodes import CHECKOUT, PROGRAMS, Cluster, eventually, free_port, image_archive, run
from ssh_server import Machine
from standbys import restart_ten_minutes_ahead

GITEA = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind/gitea/bin/gitea"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Simulated(SourceTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms"))
        cls.one = cls.nodes[0]

    def token(self, *flags):
        made = self.one.json("auth", "token", "create", *flags)
        env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"127.0.0.1:{self.one.api_port}"}
        return made["id"], env | {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}

    def test_https_needs_its_certificate_and_token(self):
        commit, url = self.repo.push(compose()), self.repo.serve_http("ana:t0ken $x", tls=True)
        self.assertIn("certificate", self.set(url=url, code=1).stderr)
        self.assertIn(
            "requires credentials", self.source("set", "--ca-file", self.repo.directory / "ca.pem", code=1).stderr
        )
        self.one.cli("secret", "set", "login", stdin="ana:wrong")
        self.assertIn("Authentication failed", self.source("set", "--credentials", "login", code=1).stderr)
        self.one.cli("secret", "set", "login", stdin="ana:t0ken $x\n")
        self.assertNotIn("t0ken", json.dumps(self.deployed(commit)) + self.one.log)
        self.assertIn("update-server-info", self.set(url=self.repo.serve_http(static=True), code=1).stderr)
        self.repo.git("-C", self.repo.bare, "update-server-info")
        self.set(url=self.repo.serve_http(static=True))
        self.assertNotIn("credentials", self.view()["settings"])

    def test_polls_send_the_credentials_and_get_only_branches(self):
        self.repo.git("push", self.repo.bare, f"{self.repo.push(compose())}:refs/pull/1/head")
        self.one.cli("secret", "set", "public", stdin="ana:token")
        self.set("--credentials", "public", "--branch", "main", url=self.repo.serve_http())
        self.deployed(self.repo.push({}))
        self.assertEqual({login for login, _ in self.repo.exchanges}, {"Basic YW5hOnRva2Vu"})
        self.assertFalse([reply for _, reply in self.repo.exchanges if b"refs/pull/" in reply])

    def test_a_redirect_to_another_server_gets_no_credentials(self):
        other = self.keep(Repository())
        commit = other.push(compose())
        self.one.cli("secret", "set", "moved", stdin="ana:token")
        self.set("--credentials", "moved", url=self.repo.serve_http(redirect=other.serve_http()))
        self.deployed(commit)
        self.assertEqual({login for login, _ in other.exchanges}, {None})

    def test_credentials_go_only_to_submodules_on_the_same_server(self):
        other = self.keep(Repository())
        commit = other.push({"web.env": "A=private\n"})
        shutil.copytree(other.bare, self.repo.directory / "library.git")
        self.repo.link("lib", "../library.git", commit)
        self.repo.push(compose(env_file="lib/web.env"))
        self.one.cli("secret", "set", "both", stdin="ana:token")
        self.set("--credentials", "both", url=self.repo.serve_http("ana:token"))
        self.assertEqual(self.spec()["environment"], {"A": "private"})
        self.repo.link("lib", other.serve_http("ana:token"), commit)
        self.repo.push({})
        self.assertIn("submodule `lib`", self.failed("requires credentials")["message"])

    def test_a_submodule_has_the_address_guards_of_the_source(self):
        other, self.repo = self.repo, self.keep(Repository(self.network().gateway))
        self.repo.link("lib", other.url, other.push({}))
        self.repo.push(compose())
        self.set("--no-wait", env=self.token("--role", "operator", "--namespace", "default")[1])
        self.assertTrue(self.failed("only with the IPv4 address of another machine")["permanent"])

    def test_ssh_pins_the_host_key(self):
        machine = self.keep(Machine())
        self.repo.push(compose())
        self.one.cli("secret", "set", "key", "--file", machine.directory / "user")
        self.set("--credentials", "key", url=f"ssh://root@127.0.0.1:{machine.port}{self.repo.bare}", interval="1h")
        self.assertIn((machine.directory / "host.pub").read_text().split()[1], self.view()["settings"]["known_hosts"])
        machine.trust((machine.directory / "user.pub").read_text())
        self.assertIn("Host key", self.source("set", "--known-hosts", machine.known_hosts, code=1).stderr)

    def test_a_deploy_has_only_the_permissions_of_its_owner(self):
        self.set(env=self.token("--role", "viewer")[1], code=5)
        token, env = self.token("--role", "operator", "--namespace", "default")
        self.set(env=env, code=5)
        self.repo = self.keep(Repository(self.network().gateway))
        self.repo.push(compose())
        self.set("--preview-domain", "preview.test", env=env, code=5)
        self.set(env=env)
        self.repo.push(compose(privileged=True))
        self.failed("may not run a privileged container")
        self.repo.push(compose(build=".") | {"Dockerfile": "FROM scratch\n"})
        self.failed("the simulated runtime cannot build")
        self.one.api("DELETE", f"/v1/tokens/{token}")
        self.repo.push(compose("web:2"))
        self.failed("was revoked")
        self.assertEqual(len(self.history()), 1)
        self.source("set")
        self.assertEqual(self.spec()["image"], "web:2")
        self.set(env=self.token("--role", "operator", "--namespace", "default")[1], code=5)

    def test_an_admin_who_changes_a_setting_does_not_become_the_owner(self):
        _, team = self.token("--role", "operator", "--namespace", "default", "--name", "team")
        self.repo = self.keep(Repository(self.network().gateway))
        self.repo.push(compose())
        self.set(env=team)
        self.repo.push(compose(privileged=True))
        self.failed("may not run a privileged container")
        for flags in (["--every", "2s"], ["--git", self.repo.url, "--branch", "main"]):
            self.assertIn("keeps the permissions of `team`", self.source("set", *flags, code=None).stderr)
            self.failed("may not run a privileged container")
        self.assertIn("app source set", self.source("set", "--preview-domain", "preview.test", code=5).stderr)
        self.assertEqual((self.view()["owner"], len(self.history())), ("team", 1))
        self.assertIn("you now own the source", self.source("set").stderr)
        self.assertEqual(len(self.history()), 2)

    def test_only_an_admin_chooses_a_repository_on_the_node(self):
        self.repo.push(compose())
        roles = ["viewer", "operator", "operator --namespace default"]
        lesser = [self.token("--role", *role.split())[1] for role in roles]
        for env in lesser:
            for url in (self.repo.bare, self.repo.bare.as_uri(), "/absent"):
                self.set(url=url, env=env, code=5)
            self.set("--dry-run", url=self.repo.bare, env=env, code=5)
        self.source("info", code=6)
        token, admin = self.token("--role", "admin")
        self.set(url=self.repo.work, env=admin)
        self.deployed(self.repo.push(compose("web:2"), "--amend"))
        self.assertIn("a force-push", self.why())
        for env in lesser:
            for flags in ("", "--branch other", "--path other", "--preview-domain preview.test"):
                self.source("set", *flags.split(), env=env, code=5)
        self.one.api("DELETE", f"/v1/tokens/{token}")
        self.assertIn("was revoked", self.source("sync", env=lesser[1], code=1).stderr)

    def test_a_cluster_reads_a_local_repository_on_its_leader(self):
        leader, follower = self.cluster(2).nodes
        self.one = follower
        self.addCleanup(delattr, self, "one")
        self.set(url="/absent", env=self.token("--role", "operator")[1], code=5)
        error = self.set(url="/absent", code=1).stderr
        self.assertIn("any node can become the leader", error)
        self.assertIn(f"on node `{leader.name}`, the leader", error)

    def test_no_key_reads_files_outside_the_repository(self):
        outside = self.repo.directory / "outside"
        outside.mkdir()
        (outside / "compose.yaml").write_text(compose()["compose.yaml"])
        (self.repo.work / "link").symlink_to(outside)
        file = str(outside / "compose.yaml")
        bound = {"volumes": {"data": {"driver_opts": {"type": "none", "o": "bind", "device": str(outside)}}}}
        for files in (
            compose(top={"include": [file]}),
            compose(extends={"file": "link/compose.yaml", "service": "web"}),
            compose(env_file=file),
            compose(secrets=["a"], top={"secrets": {"a": {"file": "../job.json"}}}),
            compose(volumes=["./link:/data:ro"]),
            compose(volumes=["data:/data"], top=bound),
            compose(build="link"),
            compose(build={"context": ".", "dockerfile": file}),
            compose() | {".env": f"COMPOSE_FILE={file}\n"},
        ):
            with self.subTest(files):
                self.repo.push(files)
                self.assertIn("outside the repository", self.set(interval="1h", code=9).stderr)

    def test_a_new_url_keeps_the_branch_and_a_grown_directory_fails(self):
        self.repo.push(compose("web:main"))
        self.repo.push(compose(volumes=["./site:/site"]) | {"site/0": "page"}, branch="live")
        self.assertIn("is mounted instead", self.set("--branch", "live").stdout)
        self.set("--branch", "typo", code=1)
        self.set(url=self.repo.serve_http())
        self.assertEqual(self.view()["branch"], "live")
        self.repo.push({f"site/{number}": "page" for number in range(60)}, branch="live")
        self.failed("too many or too large files")

    def test_declarations_are_deployed_and_a_stopped_service_pauses_the_source(self):
        extra = {"schedules": {"mail": {"schedule": "@yearly", "command": "true"}}}
        services = {"web": {"image": "web:1", "x-hivemind": extra}, "worker": {"image": "web:1"}}
        self.repo.push(compose(top={"services": services}))
        self.repo.push({}, branch="next")
        self.set("--preview-domain", "next.test")
        self.until(lambda view: view["previews"][0]["state"] == "synced")
        self.assertEqual([cron["namespace"] for cron in self.one.api("GET", "/v1/crons")["items"]], ["default"])
        self.one.cli("stop", f"{self.app}/worker")
        self.assertEqual(self.view()["state"], "paused")
        self.source("sync")
        self.assertEqual(self.view()["state"], "synced")

    def test_a_secret_without_its_file_comes_from_the_cluster(self):
        self.repo.push(compose(secrets=["key"], top={"secrets": {"key": {"file": "secrets/key.txt"}}}))
        review = self.one.api("POST", f"/v1/apps/{self.app}/source/plan", {"git": self.repo.url})
        self.assertEqual(review["inputs"]["missing_secrets"], [f"{self.app}.key"])
        self.assertIn(f"secret set {self.app}.key", self.set(interval="1h", code=None).stderr)
        self.one.cli("secret", "set", f"{self.app}.key", stdin="value")
        self.source("sync")
        self.assertEqual([secret["name"] for secret in self.spec()["secrets"]], [f"{self.app}.key"])

    def test_a_deleted_compose_file_does_not_turn_the_app_into_its_dockerfile(self):
        self.repo.push(compose() | {"Dockerfile": "FROM scratch\n"})
        self.set(interval="1h")
        (self.repo.work / "compose.yaml").unlink()
        self.repo.push({})
        self.assertIn("has only a Dockerfile", self.source("sync", code=8).stderr)

    def test_a_huge_commit_is_not_checked_out(self):
        blob = self.repo.git("hash-object", "-w", "--stdin", stdin="x" * (1 << 20))
        tree = self.repo.git("mktree", stdin="".join(f"100644 blob {blob}\t{name}\n" for name in range(2000)))
        self.repo.git("push", self.repo.bare, self.repo.git("commit-tree", tree, "-m", "Grow") + ":refs/heads/main")
        self.assertIn("too large", self.set(code=9).stderr)
        eventually(lambda: f"source_failed/default/{self.app}" in json.dumps(self.one.api("GET", "/v1/alerts")))

    def test_a_crash_is_rolled_back_and_a_deleted_app_stays_deleted(self):
        page = {"volumes": ["./page:/page:ro"]}
        self.repo.push(compose(**page) | {"page": "1"})
        self.set()
        commit = self.repo.push(compose(command="crash", **page) | {"page": "2"})
        self.assertTrue(self.failed("rolled back")["permanent"])
        self.assertEqual((self.history()[0]["commit"], self.view()["drift"]), (commit, []))
        self.assertIn("git source", self.one.cli("app", "rm", self.app, "--yes").stderr)
        self.repo.push(compose("web:2"))
        time.sleep(4)
        self.assertIn("the app was deleted", self.why())
        self.source("sync")
        self.assertEqual(self.spec()["image"], "web:2")

    def test_a_preview_expires_and_a_push_brings_it_back(self):
        for name in ("db", "test-db"):
            self.one.cli("secret", "set", name, stdin=name)
        self.repo.push(compose(secrets=["db"], ports=["80"], top={"secrets": {"db": {"external": True}}}))
        self.repo.push({}, branch="cart")
        self.set("--preview-domain", "preview.test")
        self.until(lambda view: "--preview-secret" in str(view["previews"]))
        self.source("set", "--preview-secret", "db=test-db")
        namespace = self.until(lambda view: view["previews"][0]["state"] == "synced")["previews"][0]["namespace"]
        self.one.api("GET", f"/v1/routes/cart.preview.test?namespace={namespace}")
        self.source("set", "--preview-ttl", "1s")
        self.until(lambda view: view["previews"][0]["state"] == "expired")
        self.source("set", "--preview-ttl", "1h")
        commit = self.repo.push({}, branch="cart")
        self.until(lambda view: view["previews"][0].get("commit") == commit)
        self.source("rm", code=2)
        self.source("rm", "--yes")
        for kind in ("apps", "secrets", "routes"):
            self.assertEqual(self.one.api("GET", f"/v1/{kind}?namespace={namespace}")["items"], [])

    def test_gitea_serves_a_private_repository_and_sends_webhooks(self):
        self.assertTrue(GITEA.exists(), "run `scripts/setup gitea`")
        home, port = self.repo.directory / "gitea", free_port()
        home.mkdir()
        (home / "app.ini").write_text(
            f"I_AM_BEING_UNSAFE_RUNNING_AS_ROOT=true\n[server]\nHTTP_ADDR=127.0.0.1\nHTTP_PORT={port}\nDISABLE_SSH=true\n"
            "OFFLINE_MODE=true\n[database]\nDB_TYPE=sqlite3\n[security]\nINSTALL_LOCK=true\n[cron.update_checker]\nENABLED=false\n"
            "[webhook]\nALLOWED_HOST_LIST=loopback\nSKIP_TLS_VERIFY=true\n"
        )
        gitea, env = (
            [GITEA, "--work-path", home, "--config", home / "app.ini"],
            GIT_ENV | {"HOME": str(home), "USER": "root"},
        )
        server = self.enterContext(subprocess.Popen([*gitea, "web"], env=env, stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)
        eventually(lambda: HTTP.open(f"http://127.0.0.1:{port}/api/healthz").read(), "Gitea")
        user = "admin user create --username ana --password long-enough --email ana@example.com --access-token"
        token = re.search("[0-9a-f]{40}", run(*gitea, *user.split(), env=env).stdout)[0]

        def post(path, body):
            headers = {"Authorization": f"token {token}", "Content-Type": "application/json"}
            HTTP.open(
                urllib.request.Request(f"http://127.0.0.1:{port}/api/v1/{path}", json.dumps(body).encode(), headers)
            ).close()

        post("user/repos", {"name": "shop", "private": True})
        self.repo.remote = f"http://ana:{token}@127.0.0.1:{port}/ana/shop.git"
        self.repo.push(compose())
        self.one.cli("secret", "set", "gitea", stdin=token)
        self.one.cli("secret", "set", "hook", stdin="s3cret")
        self.set(
            "--credentials",
            "gitea",
            "--webhook-secret",
            "hook",
            url=f"http://127.0.0.1:{port}/ana/shop.git",
            interval="1h",
        )
        config = {
            "url": f"https://127.0.0.1:{self.one.api_port}{self.view()['webhook_path']}",
            "content_type": "json",
            "secret": "s3cret",
        }
        post("repos/ana/shop/hooks", {"type": "gitea", "active": True, "events": ["push"], "config": config})
        self.deployed(self.repo.push(compose("web:2")))

    def test_the_scripts_of_the_ci_guides_deploy(self):
        sys.path.insert(0, str(CHECKOUT / "scripts/lib"))
        from checks.tools import path_of

        def job(name):
            page = (CHECKOUT / "docs/guides/git-and-ci.md").read_text()
            text = re.search(rf"```yaml\n(# \.{name}.*?)```", page, re.S)[1]
            to_json = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)"
            return text, json.loads(run("/usr/bin/python3", "-c", to_json, stdin=text).stdout)

        text, github = job("github")
        run(path_of("actionlint"), "-", stdin=text)
        scripts = {
            "github": [step["run"] for step in github["jobs"]["deploy"]["steps"] if "run" in step],
            "gitlab": job("gitlab")[1]["deploy"]["script"],
        }
        self.repo.push(compose("${IMAGE}"))
        # An archive with the layout of the client's, whose program is the one under test.
        root = self.repo.directory
        (root / "client/bin").mkdir(parents=True)
        (root / "client/bin/hivemind").symlink_to(PROGRAMS / "hivemind")
        run("tar", "-czf", "client.tar.gz", "client", cwd=root)
        env = self.token("--role", "operator", "--namespace", "shop")[1] | {"HOME": str(root), "RUNNER_TEMP": str(root)}
        env |= {
            "CLIENT_URL": self.repo.serve_http(static=True).replace("shop.git", "client.tar.gz"),
            "GITHUB_PATH": str(root / "path"),
        }
        (root / "path").touch()
        for name, steps in scripts.items():
            for script in steps:
                path = ":".join([*(root / "path").read_text().split(), "/usr/bin"])
                run("sh", "-ec", script, cwd=self.repo.work, env=env | {"PATH": path, "IMAGE": f"web:{name}"})
            self.assertEqual(self.spec("shop", "shop")["image"], f"web:{name}")

    def test_only_production_needs_the_credentials_of_a_backup(self):
        backup = {"schedule": "@yearly", "to": "s3://backups", "endpoint": "http://127.0.0.1:1", "credentials": "s3"}
        top = {"secrets": {"s3": {"environment": "KEYS"}}, "volumes": {"data": {"x-hivemind": {"backup": backup}}}}
        self.repo.push(compose(top=top, volumes=["data:/data"]))
        self.repo.push({}, branch="cart")
        (self.one.directory / "keys.env").write_text("KEYS=invalid\n")
        self.set("--env-file", "keys.env", "--preview-domain", "keys.example.com", "--no-wait")
        view = self.until(lambda view: [preview["state"] for preview in view["previews"]] == ["synced"])
        self.assertEqual(self.one.api("GET", f"/v1/secrets?namespace={view['previews'][0]['namespace']}")["items"], [])
        eventually(lambda: self.one.api("GET", f"/v1/secrets/{self.app}.s3"), "the secret")

    def test_an_observer_changes_variables_concurrently_and_keeps_the_others(self):
        cluster = self.cluster(1, "--min-healthy", "100ms")
        observer = cluster.join(cluster.new_node().start(), "--role", "observer")
        self.repo.push(compose(environment={"KEY": "${KEY}"}))
        path, names = f"/v1/apps/{self.app}/source", [f"V{number}" for number in range(4)]
        observer.api("PUT", path, {"git": self.repo.url, "env": "KEY=sesame", "preview_env": "KEY=test"})
        bodies = [{"env": f"{name}=1", "preview_variables": [{"name": name, "value": "2"}]} for name in names]
        with ThreadPoolExecutor(len(bodies)) as pool:
            list(pool.map(lambda body: observer.api("PUT", path, body), bodies))
        view = observer.api("GET", path)
        self.assertEqual((view["variables"], view["preview_variables"]), (["KEY", *names], ["KEY", *names]))
        self.assertNotIn("sesame", str(view))

    def test_the_setup_commands_of_the_ci_guides_have_valid_flags(self):
        text = (CHECKOUT / "docs/guides/git-and-ci.md").read_text()
        self.assertTrue(commands := re.findall(r"\$ hivemind ((?:[a-z]+ )+)(.*)", text))
        for verb, rest in commands:
            usage = self.one.cli(*verb.split(), "--help").stdout
            for flag in re.findall(r"--[a-z-]+", rest):
                self.assertIn(flag, usage)


class WrongClock(SourceTest):
    def setUp(self):
        self.nodes = self.cluster(3, "--min-healthy", "100ms")
        super().setUp()

    def test_a_leader_that_is_ahead_does_not_shorten_the_life_of_a_preview(self):
        nodes = self.nodes
        self.one, fast = nodes.followers()
        self.repo.push(compose())
        self.repo.push({}, branch="cart")
        self.set("--preview-domain", "preview.example.com", "--preview-ttl", "9m")
        self.until(lambda view: [preview["state"] for preview in view["previews"]] == ["synced"])
        restart_ten_minutes_ahead(fast)
        nodes.wait_healthy()
        self.one.cli("cluster", "transfer-leader", fast.name)
        self.assertEqual(self.deployed(self.repo.push(compose("web:2")))["previews"][0]["state"], "synced")
        self.assertIs(nodes.leader(), fast)
        self.source("set", "--preview-ttl", "1s")
        self.until(lambda view: view["previews"][0]["state"] == "expired")


class RealTest(SourceTest):
    """Each test has its own cluster of `size` real nodes, and uses a follower if there is one."""

    size = 1

    def setUp(self):
        self.nodes = self.real_cluster(self.size, "--min-healthy", "2s")
        self.one, self.address = (self.nodes.followers() or self.nodes)[0], self.nodes.network.gateway
        self.one.cli("cluster", "set", "--down-after", "10s")
        super().setUp()

    def push(self, text, step="true", base="scratch", replicas=2):
        (self.repo.work / "web").mkdir(exist_ok=True)
        shutil.copy(shutil.which("busybox"), self.repo.work / "web/busybox")
        dockerfile = (
            f'FROM {base}\nCOPY busybox /busybox\nRUN ["/busybox", "sh", "-c", "{step}"]\nCOPY index.html /site/\n'
            'USER 1000\nCMD ["/busybox", "httpd", "-f", "-p", "8080", "-h", "/site"]\n'
        )
        files = compose(build="web", ports=["8080:8080"], stop_grace_period="1s", deploy={"replicas": replicas})
        return self.repo.push(
            files | {"web/Dockerfile": dockerfile, "web/index.html": text, "web/.dockerignore": "*.md\n"}
        )

    def page(self):
        with HTTP.open(f"http://{self.one.address}:8080/", timeout=10) as reply:
            return reply.read().decode()

    def is_building(self):
        return run("pgrep", "-f", f"sleep {self.repo.port}$", code=None).returncode == 0


class ThreeRealNodes(RealTest):
    size = 3

    def test_pushes_are_built_and_go_live_without_a_failed_request(self):
        self.push("v0")
        self.set("--build-memory", "64m", "--env-file", "-", stdin="TOKEN=long-secret\n")
        answers, done = [], threading.Event()

        def load():
            while not done.wait(0.02):
                try:
                    answers.append(self.page())
                except Exception as error:
                    answers.append(repr(error))

        self.addCleanup(done.set)
        threading.Thread(target=load).start()
        versions = [f"v{number}" for number in range(int(os.environ.get("ROUNDS", "2")) + 1)]
        for version in versions[1:]:
            self.deployed(self.push(version))
            self.assertEqual(self.page(), version)
        self.deployed(self.repo.push({"README": "outside the build context", "web/a.md": "ignored"}))
        error = self.failed(self.push("bad", "echo long-secret; /busybox dd if=/dev/zero of=/dev/null bs=300M count=1"))
        self.assertRegex("\n".join(error["log"]), r"(?m)^#\d+ [\d.]+ <redacted>$")
        self.push("bad", f"/busybox sleep {self.repo.port}")
        self.assertIn("did not finish within 10s", self.source("set", "--deploy-timeout", "10s", code=8).stderr)
        eventually(lambda: not self.is_building(), "the end of the build")
        self.assertEqual((set(answers), len(self.history())), (set(versions), len(versions)))
        self.assertNotIn("build-cache", Path("/proc/mounts").read_text())
        self.assertEqual(self.nodes.leader().run("ip", "link", "show", "type", "bridge").stdout, "")

    def test_the_app_and_a_deploy_survive_the_node_that_builds(self):
        leader, others = self.nodes.leader(), self.nodes.followers()
        leader.cli("image", "import", image_archive())
        for node in others:
            leader.cli("node", "cordon", node.name)
        self.push("v1", "test -x /app/start", base="hivemind/hello:1.0", replicas=1)
        self.set()
        # The builder's own image is copied too, and earlier.
        eventually(lambda: re.search("/web:1.* copied an image", leader.log), "the second copy")
        for node in others:
            leader.cli("node", "uncordon", node.name)
        self.push("v2", f"/busybox sleep {self.repo.port}", replicas=1)
        eventually(self.is_building, "the build")
        # A newer commit does not cancel a deploy in its first 30 seconds.
        commit = self.push("v2", replicas=1)
        self.repo.stop()
        leader.kill()
        leader.run("ip", "link", "set", "eth0", "down")
        eventually(lambda: not self.is_building(), "the end of the build")
        eventually(lambda: self.page() == "v1", "the failover")
        self.repo.start()
        self.deployed(commit)
        self.assertEqual((self.page(), self.history()[0]["commit"]), ("v2", commit))
        leader.run("ip", "link", "set", "eth0", "up")
        leader.start()
        eventually(lambda: not list(leader.data.glob("git/*/repository")), "the removal of the old checkout")


class OneRealNode(RealTest):
    def test_an_app_that_is_stopped_during_a_build_stays_stopped(self):
        self.push("v1")
        self.set()
        commit = self.push("v2", f"/busybox sleep {self.repo.port} & /busybox sleep 6")
        eventually(self.is_building, "the build")
        self.one.cli("stop", self.app)
        self.failed("the app is stopped")
        self.assertEqual(len(self.history()), 1)
        self.one.cli("start", self.app)
        self.deployed(commit)

    def test_two_bad_commits_in_a_row_leave_the_good_release(self):
        image, keys = self.nodes.import_image(), {"ports": ["8080:8080"], "stop_grace_period": "1s"}
        good = self.repo.push(compose(image, **keys))
        self.set()
        self.repo.push(compose(image, healthcheck={"test": "false", "start_period": "10m"}, **keys))
        eventually(lambda: len(self.history()) == 2, "the release that never becomes healthy")
        self.failed(self.repo.push(compose(image, command="false", **keys)))
        self.assertEqual((self.view()["commit"], self.view()["drift"]), (good, []))
        self.assertIn("hello 1.0", self.page())


class Database(SourceTest):
    def setUp(self):
        self.nodes = self.keep(databases.DatabaseCluster(1))
        self.one, self.address = self.nodes[0], self.nodes.network.gateway
        super().setUp()

    def test_a_preview_has_its_own_database(self):
        self.repo.push(compose(databases.IMAGE, **{"x-hivemind": {"database": {"engine": "postgres", "replicas": 1}}}))
        self.repo.push({}, branch="cart")
        self.set("--preview-domain", "preview.test", interval="5s", timeout=320)
        preview = self.until(lambda view: view["previews"][0]["state"] == "synced")["previews"][0]
        # The second statement would fail in a shared database.
        self.nodes.sql("create table orders as select 1", name=f"{self.app}-web")
        self.nodes.sql(
            "create table orders as select 2", "--namespace", preview["namespace"], name=f"{preview['app']}-web"
        )
        self.assertEqual(self.view()["drift"], [])
        self.source("rm", "--yes")
        for kind in ("apps", "volumes", "secrets", "databases"):
            path = f"/v1/{kind}?namespace={preview['namespace']}"
            eventually(lambda path=path: not self.one.api("GET", path)["items"], f"no {kind}")
        self.assertEqual(self.nodes.sql("table orders", name=f"{self.app}-web"), "1")
