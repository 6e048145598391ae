# SPDX-License-Identifier: Apache-2.0
"""Uploaded projects that build images, on a follower of a real cluster."""

import subprocess
from concurrent.futures import ThreadPoolExecutor

from builds import BuildTest
from git_servers import compose
from nodes import Cluster, eventually, run
from uploads import archive, settled, upload


class UploadedBuilds(BuildTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(2, "--min-healthy", "100ms", real=True))

    def setUp(self):
        super().setUp()
        self.node, self.tar = self.nodes.followers()[0], self.repo.directory / "shop.tar"
        self.limits = f"role=operator; namespace={self.team}"

    def pack(self, *steps):
        self.push(*steps)
        self.repo.git("archive", "-o", self.tar, "HEAD")

    def send(self, query=""):
        return upload(self.node, "shop", self.tar.read_bytes(), query, {"Hivemind-Limits": self.limits})

    def wait_for_step(self, step):
        path = f"/v1/apps/shop/build-log?namespace={self.team}"
        eventually(lambda: step in self.node.http("GET", path)[1].get("text", ""), f"the step `{step}`")

    def test_an_edit_after_a_rollback_keeps_the_built_image_and_its_volume(self):
        for version in ("first", "second"):
            self.push(f"RUN echo {version} >/mark", "VOLUME /data")
            self.cli("up", self.repo.work, "-p", "shop", "--build", timeout=300)
        self.cli("rollback", "shop")
        before = settled(self.one, "shop", self.team)["services"][0]["spec"]
        self.assertIn("/data", [mount["target"] for mount in before["mounts"]])
        kept = self.one.api("GET", f"/v1/apps/shop/project?namespace={self.team}")
        self.one.api("POST", f"/v1/apps/shop/project/edit?namespace={self.team}", {"version": kept["version"]})
        self.assertEqual(settled(self.one, "shop", self.team)["services"][0]["spec"], before)
        self.assertEqual(self.read("/mark"), "first\n")

    def test_a_deploy_with_a_secret_does_not_run_the_image_of_a_limited_token(self):
        def project(step, **keys):
            top = {"secrets": {"key": {"file": "key"}}} if keys else None
            files = compose(build="web", command=["/bin/sleep", "3600"], stop_grace_period="0s", top=top, **keys)
            return files | {"key": "value", "web/Dockerfile": f"FROM base:1\nRUN --mount=type=cache,target=/c {step}\n"}

        def send(files, limits):
            status, reply = upload(self.node, "shop", archive(files), "", {"Hivemind-Limits": limits})
            self.assertEqual(status, 202, reply)
            settled(self.one, "shop", self.team)
            return self.read("/mark")

        step = "echo $(cat /c/mark) own >/mark"
        limited = f"{self.limits}; without=secret"
        send(project("echo planted >/c/mark; echo >/mark"), limited)
        self.assertEqual(send(project(step), limited), "planted own\n")
        self.assertEqual(send(project(step, secrets=["key"]), self.limits), "own\n")

        # `up` does not trust an image that it finds under the tag.
        self.cli("rm", "shop", "--yes")
        self.cli("image", "tag", "base:1", "web:1")
        self.repo.push(project(step, secrets=["key"]))
        for flags in ([], ["--no-build"]):
            self.cli("up", self.repo.work, "-p", "shop", *flags, timeout=300)
            self.assertEqual(self.read("/mark"), "own\n")
            self.cli("image", "tag", "base:1", "web:1")

    def test_a_long_build_does_not_replace_a_later_deploy(self):
        self.pack("RUN sleep 8")
        with ThreadPoolExecutor() as pool:
            older = pool.submit(self.send)
            self.wait_for_step("sleep 8")
            newer = upload(self.node, "shop", compose("base:1")["compose.yaml"], "", {"Hivemind-Limits": self.limits})
            status, problem = older.result()
        self.assertEqual((newer[0], status), (202, 409), (newer, problem))
        self.assertIn("while this project was being built", problem["detail"])
        self.assertEqual(self.one.api("GET", f"/v1/apps/shop?namespace={self.team}")["image"], "base:1")

        self.pack("RUN sleep 9")
        with ThreadPoolExecutor() as pool:
            older = pool.submit(self.send)
            self.wait_for_step("sleep 9")
            self.one.api("DELETE", f"/v1/apps/shop?namespace={self.team}")
            status, problem = older.result()
        self.assertEqual((status, "was deleted" in problem["detail"]), (409, True), problem)

    def test_the_build_and_the_deploy_finish_without_the_client(self):
        self.pack("RUN sleep 3 && echo built >/mark")
        status, plan = self.send("dry_run=true")
        self.assertEqual((status, len(plan.get("builds", [])), self.jobs()), (200, 1, []), plan)
        headers = ["-H", "Content-Type: application/x-tar", "-H", f"Hivemind-Limits: {self.limits}"]
        url = f"http://localhost/v1/apps/shop/project?plan={plan['id']}"
        curl = ["curl", "-s", "--noproxy", "*", "--unix-socket", self.node.socket, *headers, "-T", self.tar, url]
        with subprocess.Popen(curl, stdout=subprocess.DEVNULL) as client:
            try:
                self.wait_for_step("sleep 3")
            finally:
                client.kill()
        self.assertEqual(settled(self.one, "shop", self.team)["image"], plan["builds"][0])
        self.assertEqual(self.read("/mark"), "built\n")

        self.pack("RUN echo the$((1+1))cause && false")
        status, problem = self.send()
        self.assertEqual(status, 422, problem)
        self.assertIn("the2cause", problem["detail"])

        # Only the owner can read the files of this context, and the step prints its secret.
        build = {"context": ".", "secrets": ["token"]}
        files = compose(build=build, top={"secrets": {"token": {"file": "token"}}}) | {"token": "unguessable\n"}
        files["Dockerfile"] = "FROM base:1\nRUN --mount=type=secret,id=token cat /run/secrets/token && false\n"
        status, problem = upload(self.node, "shop", archive(files, bits=0o600), "", {"Hivemind-Limits": self.limits})
        self.assertEqual(status, 422, problem)
        self.assertIn("<redacted>", problem["detail"])
        self.assertNotIn("unguessable", problem["detail"])
        self.assertEqual(run("find", self.node.data / "projects", "-mindepth", "1").stdout, "")
