# SPDX-License-Identifier: Apache-2.0
"""Builds as jobs: quotas, policies, the cache, cancellation, three nodes, and an upgrade."""

import json
from pathlib import Path

from assembled_images import busybox_image
from builds import BuildTest
from nodes import Cluster, eventually


class OneNode(BuildTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", real=True))

    def error(self):
        return json.dumps(self.one.api("GET", f"/v1/apps/shop/source?namespace={self.team}").get("error"))

    def test_a_build_fits_into_the_quota_or_names_it(self):
        self.one.cli("quota", "set", self.team, "--memory", "128m")
        self.push("RUN true")
        self.assertNotEqual(self.set(code=None).returncode, 0)
        self.assertIn(f"cannot start the build: the quota of namespace `{self.team}`", self.error())
        self.assertEqual(self.jobs(), [])
        self.one.cli("quota", "set", self.team, "--memory", "512m")
        self.sync()
        self.assertEqual(self.jobs()[0]["spec"]["service"]["resources"]["memory_bytes"], 384 << 20)

    def test_egress_policies_apply_to_the_steps(self):
        gateway = self.nodes.network.gateway
        self.push(f"RUN timeout 3 wget -q -O /head {self.repo.serve_http(static=True)}/HEAD")
        self.one.cli("network", "policy", "default", "deny", "--egress", "--namespace", self.team)
        self.assertNotEqual(self.set(code=None).returncode, 0)
        self.assertIn("did not complete successfully", self.error())
        rule = ["--egress", "--from", "build", "--to", f"{gateway}/32", "--namespace", self.team]
        self.one.cli("network", "policy", "create", "out", *rule)
        self.sync()
        self.assertIn("ref:", self.read("/head"))

    def test_a_policy_against_privileges_does_not_stop_builds(self):
        policy = {"name": self.team, "namespaces": [self.team], "privileges": {"deny": ["*"]}}
        (path := self.repo.directory / "policy.yaml").write_text(json.dumps(policy))
        self.one.cli("admission", "apply", "-f", path)
        self.push("RUN echo built >/note")
        self.set()
        self.assertEqual(self.read("/note"), "built\n")

    def test_steps_are_cached_in_no_volume(self):
        (self.repo.work / "web").mkdir()
        (self.repo.work / "web/busybox").write_bytes(Path("/bin/busybox").read_bytes())
        (self.repo.work / "web/busybox").chmod(0o755)
        steps = ["COPY busybox /bin/", 'RUN ["/bin/busybox", "--install", "/bin"]']
        steps.append("RUN cat /proc/sys/kernel/random/uuid >/id")
        self.push(*steps, base="scratch")
        self.set()
        first = self.read("/id")
        self.push(*steps, "RUN echo second >/note", base="scratch")
        self.sync()
        self.assertEqual((self.read("/id"), self.read("/note")), (first, "second\n"))
        self.assertEqual(self.one.api("GET", f"/v1/volumes?namespace={self.team}")["items"], [])

    def test_a_reverted_stage_reaches_the_step_that_mounts_it(self):
        # The last step makes each Dockerfile new, so that no earlier image is deployed again.
        for number, code in enumerate(["good", "bad", "good"]):
            first = [f"RUN echo {code} >/code", "FROM base:1"]
            mount = "RUN --mount=type=bind,from=build,target=/in cp /in/code /code"
            self.push(*first, mount, f"RUN echo {number} >/note", base="base:1 AS build")
            (self.sync if number else self.set)()
            self.assertEqual(self.read("/code"), f"{code}\n")

    def test_a_dockerfile_gets_no_image_of_another_team_and_no_file_of_the_node(self):
        archive = busybox_image(self.repo.directory / "other.tar", "127.0.0.1:1/other:1")
        self.one.run(
            *("curl", "-sSf", "--unix-socket", self.one.socket, "-H", "Content-Type: application/x-tar"),
            *("--data-binary", f"@{archive}", "http://localhost/v1/images/import?owner=other"),
        )
        for base in ("127.0.0.1:1/other:1", f"docker-archive:{archive}"):
            commit = self.push("RUN true", base=base)
            self.assertNotEqual(self.set(code=None).returncode, 0)
            eventually(lambda commit=commit: commit in self.error() and "the build failed" in self.error(), base)

    def test_the_team_can_cancel_its_build_but_not_enter_it(self):
        (pid, *_) = self.hang()
        self.assertGreater(Path(f"/proc/{pid}").stat().st_uid, 65535)
        job = self.jobs()[0]["id"]
        (task,) = self.one.api("GET", f"/v1/tasks?namespace={self.team}")["items"]
        self.cli("exec", task["id"], "--", "/bin/sleep", "0", code=5)
        self.cli("job", "cancel", job)
        eventually(lambda: "the job was cancelled" in self.error(), "the failure")
        eventually(lambda: not self.hanging(), "the end of the step")


class ThreeNodes(BuildTest):
    def setUp(self):
        self.nodes = self.real_cluster(3, "--min-healthy", "100ms")
        super().setUp()

    def test_a_build_that_dies_with_the_leader_is_repeated_without_a_failure(self):
        followers = self.nodes.followers()
        for node in followers:
            self.one.cli("node", "cordon", node.name)
        self.hang()
        for node in followers:
            self.one.cli("node", "uncordon", node.name)
        # The other nodes need the base image when the leader is gone.
        for node in followers:
            self.env["HIVEMIND_SERVER"] = f"{node.address}:{node.api_port}"
            node.cli("image", "import", self.repo.directory / "base.tar", env=self.env)
        commit = self.push("RUN true")
        self.one.kill()
        path = f"/v1/apps/shop/source?namespace={self.team}"
        eventually(lambda: followers[0].api("GET", path).get("commit") == commit, "the deploy", within=180)
        self.assertNotIn("cannot deploy a commit", "".join(node.log for node in followers))

    def test_a_follower_builds_and_a_new_leader_leaves_no_job(self):
        self.one.cli("node", "cordon", self.one.name)
        self.hang()
        (task,) = self.one.api("GET", f"/v1/tasks?namespace={self.team}")["items"]
        self.assertNotEqual(task["node"], self.one.name)
        first = self.jobs()[0]["id"]
        commit = self.push("RUN echo second >/note")
        old, self.one = self.one, self.nodes.followers()[0]
        self.env["HIVEMIND_SERVER"] = f"{self.one.address}:{self.one.api_port}"
        old.kill()
        path = f"/v1/apps/shop/source?namespace={self.team}"
        eventually(lambda: self.one.api("GET", path).get("commit") == commit, "the deploy of the next leader")
        self.assertEqual(self.read("/note"), "second\n")
        eventually(lambda: {job["id"]: job["state"] for job in self.jobs()}[first] != "running", "the end of the job")
        eventually(lambda: not self.hanging(), "the end of the step")
        old.start()
        for pattern in ("pods/*", "docker-builds/*"):
            eventually(
                lambda pattern=pattern: not [path for node in self.nodes.nodes for path in node.data.glob(pattern)],
                f"the removal of {pattern}",
            )
