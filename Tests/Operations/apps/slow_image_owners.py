# SPDX-License-Identifier: Apache-2.0
"""The owners of images and logins on several nodes, in previews and Docker's API, and after an upgrade or a restore."""

import ctypes
import shutil
from concurrent.futures import ThreadPoolExecutor

from assembled_images import busybox_image
from disasters import restore_command
from git_servers import Repository, compose
from nodes import PROGRAMS, eventually, needs, released

from apps.image_owners import OwnerTest
from apps.registries import Registry


class ImageOwners(OwnerTest):
    def log_in(self, *flags):
        self.one.cli("registry", "login", self.registry.host, "-u", "anna", "--password-stdin", *flags, stdin="secret")

    def test_the_same_tag_is_two_images_on_each_node(self):
        self.prepare(2)
        keys = {"deploy": {"mode": "global"}, "cap_add": ["NET_ADMIN"]}
        main, feature = self.project("main", **keys), self.project("feature", **keys)
        self.one.cli("up", main, "--namespace", "production")
        self.nodes[1].cli("up", feature, "--namespace", "staging")
        self.nodes[1].cli("up", main, "--no-build", "--namespace", "production")
        self.assertEqual((self.source("production"), self.source("staging")), ("main", "feature"))
        pinned = f"shop-web@{self.digest('shop', 'production')}"
        self.assert_private("shop-web", pinned)
        for base in ("shop-web", pinned):
            self.one.cli("build", "-t", "copy", self.project("copy", base), env=self.agency, code=1)
            self.one.cli("build", "-t", "copy", self.project("copy", base), "--namespace", "agency", code=1)

    def test_an_admin_builds_on_own_images_and_not_on_those_of_a_team(self):
        self.prepare()
        planted = busybox_image(self.one.directory / "planted.tar", "base:1", files={"planted": b""})
        self.one.cli("image", "import", planted, env=self.agency)
        self.one.cli("build", "-t", "tools:1", self.project("tools"), "--namespace", "agency")
        self.one.cli("up", self.project("main", "tools:1", cap_add=["NET_ADMIN"]), "--namespace", "agency")
        self.one.cli("exec", "shop", "--namespace", "agency", "--", "test", "!", "-e", "/planted")
        self.one.cli("image", "tag", "base:1", "shop-web", env=self.agency, code=5)

    def test_an_import_replaces_the_build_of_the_current_namespace(self):
        self.prepare()
        self.one.cli("build", "-t", "site:1", self.project("built"))
        newer = busybox_image(self.one.directory / "site.tar", "site:1", files={"source": b"imported"})
        self.one.cli("image", "import", newer)
        self.assertEqual(self.one.cli("run", "--rm", "site:1", "--", "cat", "/source").stdout, "imported")

    def test_a_preview_uses_the_login_and_the_base_image_of_its_source(self):
        self.prepare()
        self.log_in("--namespace", "shop")
        self.one.cli("build", "-t", "tools:1", self.project("tools"), "--namespace", "shop")
        private, repo = self.registry.push("cache")[0], self.keep(Repository(self.nodes.network.gateway))
        services = {"web": {"build": ".", "restart": "always"}, "cache": {"image": private, "restart": "always"}}
        dockerfile = f"FROM {private} AS other\nFROM tools:1\nCOPY --from=other /etc/group /copied\n"
        repo.push(compose(top={"services": services}) | {"Dockerfile": dockerfile})
        repo.push({"README": "cart"}, branch="cart")
        words = ["app", "source", "set", "shop", "--git", repo.url, "--preview-domain", "preview.example.com"]
        self.one.cli(*words, "--namespace", "shop", timeout=300)

        def deployed():
            previews = self.one.api("GET", "/v1/apps/shop/source?namespace=shop")["previews"]
            return next((preview for preview in previews if preview["state"] in ("synced", "failed")), None)

        preview = eventually(deployed, "the preview", within=300)
        self.assertEqual(preview["state"], "synced", preview)
        self.assertEqual(self.source(preview["namespace"], f"{preview['app']}/web"), "tools")
        self.assert_private("shop-web", private)

    def test_docker_builds_and_pulls_into_the_default_namespace(self):
        needs(shutil.which("docker"), "docker")
        self.prepare()
        private, _ = self.registry.push("billing")
        env = self.docker_login() | {"DOCKER_HOST": f"unix://{self.one.directory}/docker.sock", "DOCKER_BUILDKIT": "0"}
        self.one.run("docker", "build", "-t", "site:1", self.project("main"), env=env)
        self.one.run("docker", "pull", private, env=env)
        self.one.run("docker", "tag", "site:1", "site:2", env=env)
        for image in ("site:2", private):
            self.one.run("docker", "run", "--rm", "-v", "/etc/hostname:/host:ro", image, "cat", "/host", env=env)
        self.assert_private("site:1", "site:2", private)
        self.one.run("docker", "rmi", "site:2", env=env)

    def test_an_admins_login_opens_a_loopback_registry_to_one_namespace(self):
        node = self.network().node("--min-healthy", "0s").start()

        def listen():
            with open(f"/run/netns/{node.netns}") as network:
                assert ctypes.CDLL(None).setns(network.fileno(), 0) == 0
            return Registry("127.0.0.1")

        with ThreadPoolExecutor() as thread:
            registry = self.keep(thread.submit(listen).result())
        registry.logins = ["anna:secret"]
        image, _ = registry.push("local")
        node.cli("registry", "login", registry.host, "-u", "anna", "--password-stdin", stdin="secret")
        node.cli("deploy", "web", "--image", image)
        denied = node.cli("deploy", "web", "--image", image, "--namespace", "other", code=9).stderr
        self.assertIn("-u USER --namespace other", " ".join(denied.split()))

    def test_a_restored_copy_runs_the_private_image(self):
        self.prepare()
        self.one.cli("build", "-t", "tools:1", self.project("tools"), "--namespace", "shop")
        self.one.cli("up", self.project("main", "tools:1"), "--namespace", "shop")
        target = self.one.directory / "target"
        code = self.one.json("cluster", "backup", "--to", target, timeout=300).get("recovery_code")
        code = code or self.one.json("cluster", "recovery-code", "show")["recovery_code"]
        self.one.cli("app", "rm", "shop", "--namespace", "shop", "--yes")
        self.one.cli("image", "rm", "shop-web", "--namespace", "shop")
        copy = ["--app", "shop", "--namespace", "shop", "--into-namespace", "drill"]
        self.one.cli(*restore_command(self.one, target, code), *copy, timeout=300)
        self.assertEqual(eventually(lambda: self.source("drill"), "the copy"), "main")
        self.assert_private("shop-web")
        # Only a trusted image can get a capability.
        self.one.cli("run", "--rm", "--cap-add", "NET_ADMIN", "--namespace", "shop", "shop-web", "--", "true")

    def test_the_upgrade_steps_make_the_images_and_logins_of_0_5_0_private(self):
        self.prepare(programs=released("0.5.0"))
        private, _ = self.registry.push("billing")
        self.log_in()
        self.one.cli("deploy", "billing", "--image", private, "--namespace", "payments")
        for text in ("first", "second"):
            self.one.cli("up", self.project(text), "--build", "--yes", "--namespace", "payments")
        self.one.programs = PROGRAMS
        self.one.restart()
        self.nodes.settled()
        self.one.cli("rollback", "shop", "--namespace", "payments")
        self.assertEqual((self.source("payments"), self.logins()), ("first", [None]))
        built = {image.get("namespace") for image in self.one.json("image", "ls")["items"] if image.get("is_built")}
        self.assertEqual(built, {None})

        self.log_in("--namespace", "payments")
        self.one.cli("deploy", "billing", "--image", private, "--namespace", "payments")
        self.one.cli("registry", "logout", self.registry.host, "--cluster-wide")
        self.one.cli("up", self.project("first"), "--yes", "--namespace", "payments")
        self.one.cli("image", "rm", "shop-web", private, "--cluster-wide")
        self.assert_private("shop-web", private)
        self.one.cli("restart", "billing", "--namespace", "payments")
        self.assertEqual(self.source("payments"), "first")
