# SPDX-License-Identifier: Apache-2.0
"""The CLI and buildx build current Dockerfiles on the cluster. slow_dockerfiles.py has further cases."""

from dockerfiles import MODERN, MODERN_RESULT, DockerfileTest


class Dockerfiles(DockerfileTest):
    def test_up_builds_without_a_builder_on_the_client(self):
        build = {"context": ".", "secrets": ["token"], "additional_contexts": {"extra": "extra"}}
        service = {"image": "up:1", "build": build, "command": ["sleep", "600"], "stop_grace_period": "0s"}
        compose = {"name": "shop", "services": {"web": service}, "secrets": {"token": {"file": "token"}}}
        context = self.context(MODERN | {"compose.yaml": compose})
        self.addCleanup(self.one.discard, "app", "rm", "shop", "--yes")
        self.one.cli("up", "--build", "-f", context / "compose.yaml")
        self.assertEqual(self.one.cli("exec", "shop", "--", "cat", "/result").stdout, MODERN_RESULT)
        self.assertIn("build", [job["name"] for job in self.one.api("GET", "/v1/jobs")["items"]])

    def test_buildx_leaves_the_image_on_the_node(self):
        context = self.context(MODERN)
        flags = ["--secret", f"id=token,src={context}/token", "--build-context", f"extra={context}/extra"]
        self.buildx("build", "-t", "buildx:1", *flags, context)
        self.assertEqual(self.read("buildx:1", "/result"), MODERN_RESULT)
