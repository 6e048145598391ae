# SPDX-License-Identifier: Apache-2.0
"""A build is a job in its namespace. slow_build.py has quotas, policies, the cache and three nodes."""

from builds import BuildTest


class Build(BuildTest):
    def setUp(self):
        self.nodes = self.real_cluster(1, "--min-healthy", "100ms")
        super().setUp()

    def test_a_team_builds_in_a_job_without_the_root_of_the_node(self):
        self.push(
            "RUN cat /proc/self/uid_map >/map && touch /own && chown 70:70 /own && stat -c %u /own >/owner",
            f"RUN test ! -e {self.one.socket} && test ! -e /proc/1/root{self.one.data} && test ! -e /cache",
        )
        self.set()
        inside, outside, *_ = map(int, self.read("/map").split())
        self.assertEqual((inside, self.read("/owner")), (0, "70\n"))
        self.assertGreater(outside, 65535)
        (job,) = self.jobs()
        self.assertEqual((job["name"], job["namespace"], job["state"]), ("build", self.team, "completed"))
        self.assertEqual(job["spec"]["service"]["options"]["cpu_shares"], 128)
        images = self.one.api("GET", "/v1/images?all=true")["items"]
        self.assertEqual([image.get("namespace") for image in images if image["name"].endswith("/web:1")], [self.team])
        # The team must not get the job's capability.
        self.cli("job", "retry", job["id"], code=5)
