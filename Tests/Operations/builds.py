# SPDX-License-Identifier: Apache-2.0
"""A team that builds from its git source on real nodes."""

from assembled_images import busybox_image
from git_servers import Repository, compose
from nodes import NodeTest, eventually, run


class BuildTest(NodeTest):
    """Each test has its own namespace, with a token and the image `base:1`, on the cluster `self.nodes`."""

    count = 0

    def setUp(self):
        BuildTest.count += 1
        self.one, self.team = self.nodes.leader(), f"team{BuildTest.count}"
        self.repo = self.keep(Repository(self.nodes.network.gateway))
        made = self.one.json("auth", "token", "create", "--role", "operator", "--namespace", self.team)
        self.env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"{self.one.address}:{self.one.api_port}"}
        self.env |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}
        self.env["HIVEMIND_NAMESPACE"] = self.team
        self.cli("image", "import", busybox_image(self.repo.directory / "base.tar", "base:1"))
        self.addCleanup(lambda: self.nodes.leader().http("DELETE", f"/v1/apps/shop/source?namespace={self.team}"))

    def cli(self, *words, **options):
        return self.one.cli(*words, env=self.env, **options)

    def push(self, *steps, base="base:1"):
        limits = {"resources": {"limits": {"memory": "32m"}}}
        files = compose(build="web", command=["/bin/sleep", "3600"], stop_grace_period="0s", deploy=limits)
        return self.repo.push(files | {"web/Dockerfile": "\n".join([f"FROM {base}", *steps, ""])})

    def set(self, *flags, **options):
        return self.cli("app", "source", "set", "shop", "--git", self.repo.url, "--every", "1h", *flags, **options)

    def sync(self, *flags, **options):
        return self.cli("app", "source", "sync", "shop", *flags, **options)

    def read(self, path):
        return self.cli("exec", "shop", "--", "/bin/cat", path).stdout

    def jobs(self):
        """Newest first."""
        return self.nodes.leader().api("GET", f"/v1/jobs?namespace={self.team}")["items"]

    def hang(self):
        """Starts a build that does not end, and returns the process ID of its step."""
        self.push(f"RUN sleep {self.repo.port}")
        self.set("--no-wait")
        return eventually(self.hanging, "the build")

    def hanging(self):
        return run("pgrep", "-f", f"^sleep {self.repo.port}$", code=None).stdout.split()
