# SPDX-License-Identifier: Apache-2.0
"""`up`, uploads and git sources build one image, and only a new digest restarts a service."""

import json

from assembled_images import busybox_image
from git_servers import Repository
from nodes import PROGRAMS, Cluster, NodeTest, eventually, released
from uploads import archive, settled, upload

SLEEPER = {"build": ".", "command": ["/bin/sleep", "3600"], "stop_grace_period": "0s", "restart": "always"}
SERVER = 'COPY index.html /www/\nSTOPSIGNAL SIGKILL\nCMD ["/bin/httpd", "-f", "-p", "{port}", "-h", "/www"]\n'


def project(text="one", **services):
    compose = json.dumps({"services": services or {"web": SLEEPER, "worker": SLEEPER}})
    return {"compose.yaml": compose, "Dockerfile": "FROM base:1\nCOPY index.html /www/\n", "index.html": text}


class FrontEndTest(NodeTest):
    count = 0

    def setUp(self):
        FrontEndTest.count += 1
        self.one, self.app = self.nodes.leader(), f"shop{FrontEndTest.count}"
        self.repo = self.keep(Repository(self.nodes.network.gateway))
        self.one.cli("image", "import", busybox_image(self.repo.directory / "base.tar", "base:1"))

    def up(self, *flags, **options):
        return self.one.cli("up", self.repo.work, "-p", self.app, *flags, timeout=300, **options)

    def follow(self, *flags, **options):
        words = ["app", "source", "set", self.app, "--git", self.repo.url, "--every", "1h", *flags]
        return self.one.cli(*words, timeout=300, **options)

    def sync(self, files, **options):
        self.repo.push(files)
        return self.one.cli("app", "source", "sync", self.app, timeout=300, **options)

    def specs(self, namespace="default"):
        return [service["spec"] for service in settled(self.one, self.app, namespace)["services"]]

    def tasks(self):
        return sorted(task["id"] for task in self.one.api("GET", f"/v1/tasks?app={self.app}")["items"])

    def read(self, *flags, service="web", path="/www/index.html"):
        return self.one.cli("exec", *flags, f"{self.app}/{service}", "--", "/bin/cat", path).stdout


class OneNode(FrontEndTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", real=True))

    def test_only_a_new_digest_restarts_a_service(self):
        self.repo.push(project())
        self.assertEqual(self.up("--build").stderr.count(f"building {self.app}-"), 1)
        specs, tasks = self.specs(), self.tasks()
        self.assertEqual([spec["image"] for spec in specs], [f"{self.app}-web", f"{self.app}-worker"])
        self.assertEqual(specs[0]["image_digest"], specs[1]["image_digest"])

        self.repo.git("archive", "-o", tar := self.repo.directory / "shop.tgz", "HEAD")
        self.assertEqual(upload(self.one, self.app, tar.read_bytes())[0], 200)
        self.follow()
        self.sync({"README.md": "text"})
        self.assertIn("up to date", self.up("--build").stderr)
        self.assertEqual((self.specs(), self.tasks()), (specs, tasks))

        self.sync({"index.html": "two"})
        self.assertEqual((self.read(), self.read(service="worker")), ("two", "two"))
        self.one.cli("rollback", self.app)
        self.assertEqual((self.read(), self.specs()), ("one", specs))

    def test_a_build_reaches_only_the_named_services(self):
        shared = SLEEPER | {"image": f"{self.app}-code"}
        self.repo.push(project(web=shared, worker=shared))
        self.up()
        self.repo.push({"index.html": "two"})
        self.up("web")
        self.assertEqual((self.read(), self.read(service="worker")), ("two", "one"))

    def test_a_plan_does_not_know_the_result_of_a_build(self):
        self.assertEqual(upload(self.one, self.app, archive(project()))[0], 202)
        self.specs()
        plan = upload(self.one, self.app, archive(project("two")), "dry_run=true")[1]
        self.assertEqual({change["to"] for change in plan["changes"]}, {"known after the build"})
        self.assertEqual(upload(self.one, self.app, archive(project("owt")), f"plan={plan['id']}")[0], 412)
        # The file has the size and the time of the one before.
        self.assertEqual(upload(self.one, self.app, archive(project("two")), f"plan={plan['id']}")[0], 202)
        self.specs()
        self.assertEqual(self.read(), "two")

        self.repo.push(project("three"))
        self.assertIn("known after the build", self.up("--dry-run").stdout)
        self.up("--no-build")
        self.assertEqual(self.read(), "two")

    def test_a_deploy_runs_its_own_build_and_not_the_namespaces_image_of_that_name(self):
        planted = busybox_image(self.repo.directory / "planted.tar", f"{self.app}-web:latest")
        self.one.cli("image", "import", planted, "--namespace", "team")
        self.repo.push(project(web=SLEEPER))
        self.up("--build", "-n", "team")
        self.assertEqual(self.read("-n", "team"), "one")
        tasks = self.one.api("GET", "/v1/tasks?namespace=team")["items"]
        self.follow("-n", "team")
        self.assertEqual(self.specs("team")[0]["image"], f"{self.app}-web")
        running = self.one.api("GET", "/v1/tasks?namespace=team")["items"]
        self.assertEqual(*[[task["id"] for task in found if task["app"] == self.app] for found in (tasks, running)])

    def test_contexts_of_one_name_and_a_built_base_keep_their_own_files(self):
        second = {"context": "b/app", "additional_contexts": {"first": "service:web"}}
        files = project(web=SLEEPER | {"build": "a/app"}, worker=SLEEPER | {"build": second})
        files |= {"a/app/Dockerfile": files["Dockerfile"], "a/app/index.html": "aaa", "b/app/index.html": "bbb"}
        self.repo.push(files | {"b/app/Dockerfile": "FROM first\nCOPY index.html /own\n"})
        self.follow()
        self.sync({"a/app/index.html": "AAA"})
        self.assertEqual((self.read(service="worker"), self.read(service="worker", path="/own")), ("AAA", "bbb"))

    def test_a_preview_leaves_the_image_of_production_alone(self):
        self.repo.push(project(web=SLEEPER))
        self.repo.push({"index.html": "branch"}, branch="cart")
        self.follow("--preview-domain", "preview.example.com")

        def deployed():
            previews = self.one.api("GET", f"/v1/apps/{self.app}/source")["previews"]
            return next((preview for preview in previews if preview["state"] == "synced"), None)

        preview = eventually(deployed, "the preview", within=300)
        words = ["exec", "-n", preview["namespace"], preview["app"], "--", "/bin/cat", "/www/index.html"]
        self.assertEqual((self.one.cli(*words).stdout, self.read()), ("branch", "one"))
        image = self.one.json("image", "inspect", f"{self.app}-web")
        self.assertEqual(image["digest"], self.specs()[0]["image_digest"])

    def page(self):
        (port,) = settled(self.one, self.app)["ports"]
        self.assertEqual(port["host_address"], "127.0.0.1")
        url = f"http://127.0.0.1:{port['host_port']}/"
        return port["container_port"], self.one.run("curl", "-sS", "--noproxy", "*", url).stdout

    def test_a_folder_with_only_a_dockerfile_is_deployed(self):
        base = busybox_image(self.repo.directory / "server.tar", "server:1", ExposedPorts={"81/tcp": {}})
        self.one.cli("image", "import", base)
        (folder := self.repo.directory / self.app).mkdir()
        files = {"Dockerfile": "FROM server:1\n" + SERVER.format(port=81), "index.html": "one"}
        for name, text in files.items():
            (folder / name).write_text(text)
        self.assertIn("hivemind route create", self.one.cli("up", folder, timeout=300).stderr)
        self.assertEqual(self.page(), (81, "one"))
        tasks = self.tasks()
        self.assertEqual(upload(self.one, self.app, archive(files))[0], 200)
        self.repo.push(files)
        self.follow()
        self.assertEqual(self.tasks(), tasks)
        self.sync({"Dockerfile": "FROM server:1\nEXPOSE 8080\n" + SERVER.format(port=8080)})
        self.assertEqual(self.page(), (8080, "one"))
        (folder / "index.html").write_text("two")
        self.one.cli("up", folder, timeout=300)
        self.assertEqual(self.page(), (81, "two"))
        self.one.cli("app", "update", self.app, "--env", "WORD=kept", timeout=300)
        down = self.one.run("env", "-C", folder.parent, self.one.programs / "hivemind", "down", self.app)
        self.assertIn("it is kept", down.stderr)
        self.assertTrue(self.one.api("GET", f"/v1/apps/{self.app}")["stopped"])
        self.one.cli("up", folder, timeout=300)
        self.assertEqual(self.one.cli("exec", self.app, "--", "sh", "-c", "echo $WORD").stdout, "kept\n")
        self.one.cli("app", "update", self.app, "--env-rm", "WORD", timeout=300)
        self.one.cli("down", folder, "--yes")
        self.assertEqual(self.one.http("GET", f"/v1/apps/{self.app}")[0], 404)


class TwoNodes(FrontEndTest):
    def setUp(self):
        self.nodes = self.real_cluster(2, "--min-healthy", "100ms")
        super().setUp()

    def test_a_node_runs_content_that_it_has_under_another_name(self):
        other = self.nodes.followers()[0]
        self.repo.push(project())
        self.follow()
        names = {f"docker.io/library/{self.app}-{service}:latest" for service in ("web", "worker")}
        eventually(lambda: names <= {image["name"] for image in other.api("GET", "/v1/images")["items"]}, "the copies")
        # No other node answers for this name.
        pinned = f"git.hive.internal/other@{self.specs()[0]['image_digest']}"
        self.one.kill()
        other.api("POST", "/v1/images/pull", {"image": pinned})


class AfterAnUpgrade(FrontEndTest):
    def setUp(self):
        self.nodes = self.real_cluster(1, "--min-healthy", "100ms", programs=released("0.4.0"))
        super().setUp()

    def test_an_app_of_0_4_0_keeps_running_and_can_be_rolled_back_to(self):
        self.repo.push(project(web=SLEEPER))
        self.follow()
        specs, tasks = self.specs(), self.tasks()
        self.assertIn("git.hive.internal/", specs[0]["image"])
        self.one.programs = PROGRAMS
        self.one.restart().settled()
        self.assertEqual((self.specs(), self.tasks()), (specs, tasks))
        self.sync({"index.html": "two"})
        self.assertEqual((self.read(), self.specs()[0]["image"]), ("two", f"{self.app}-web"))
        self.one.cli("rollback", self.app)
        self.assertEqual((self.read(), self.specs()), ("one", specs))
