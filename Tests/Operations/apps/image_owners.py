# SPDX-License-Identifier: Apache-2.0
"""An admin who builds and logs in, and a team that must get neither the images nor the logins."""

import base64
import json

from assembled_images import busybox_image
from nodes import NodeTest

from apps.registries import Registry


class OwnerTest(NodeTest):
    def prepare(self, count=1, **options):
        """A cluster with the cluster-wide image `base:1`, a private registry, and a token of namespace `agency`."""
        self.nodes = self.real_cluster(count, "--min-healthy", "100ms", **options)
        self.one, self.registry = self.nodes[0], self.keep(Registry(self.nodes.network.gateway))
        self.registry.logins = ["anna:secret"]
        for node in self.nodes.nodes:
            node.flags += ["--insecure-registry", self.registry.host, "--docker-socket", node.directory / "docker.sock"]
            node.restart()
        self.nodes.settled()
        config = {"Cmd": ["sleep", "1d"], "StopSignal": "SIGKILL"}
        self.one.cli("image", "import", busybox_image(self.one.directory / "base.tar", "base:1", **config))
        made = self.one.json("auth", "token", "create", "--role", "operator", "--namespace", "agency")
        self.agency = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"{self.one.address}:{self.one.api_port}"}
        self.agency |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}

    def project(self, text, base="base:1", **keys):
        """The folder of project `shop`, whose image has `text` in /source."""
        (folder := self.one.directory / text / "shop").mkdir(parents=True, exist_ok=True)
        (folder / "source").write_text(text)
        (folder / "Dockerfile").write_text(f"FROM {base}\nCOPY source /source\n")
        web = {"build": ".", "restart": "always", **keys}
        (folder / "compose.yaml").write_text(json.dumps({"services": {"web": web}}))
        return folder

    def source(self, namespace, app="shop"):
        return self.one.cli("exec", app, "--namespace", namespace, "--", "cat", "/source").stdout

    def digest(self, app, namespace):
        return self.one.json("app", "info", app, "--namespace", namespace)["services"][0]["spec"]["image_digest"]

    def docker_login(self):
        (folder := self.one.directory / "docker").mkdir(exist_ok=True)
        auths = {self.registry.host: {"auth": base64.b64encode(b"anna:secret").decode()}}
        (folder / "config.json").write_text(json.dumps({"auths": auths}))
        return {"DOCKER_CONFIG": str(folder)}

    def logins(self):
        return [login.get("namespace") for login in self.one.json("registry", "ls")["items"]]

    def assert_private(self, *images):
        for image in images:
            for words in (["run", "--rm", image, "--", "true"], ["image", "tag", image, "mine:1"]):
                self.assertNotEqual(self.one.cli(*words, env=self.agency, code=None).returncode, 0, words)
            words = ["run", "--rm", "--pull", "never", "--namespace", "agency", image, "--", "true"]
            self.one.cli(*words, code=6)
