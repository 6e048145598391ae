# SPDX-License-Identifier: Apache-2.0
"""A project with every feature goes through each front end on three nodes, and bad input leaves no half project."""

import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import databases
from assembled_images import busybox_image
from fronts import API, APP, PATH, FromHub, FrontsTest, Git, Up, WebUI, finish, put, state, texts
from nodes import Cluster, eventually
from uploads import archive


class EveryFeature(FrontsTest):
    database_image = databases.IMAGE

    def check_running(self, word):
        node = self.nodes[0]
        script = "echo $FROM_DOT_ENV $FROM_ENV_FILE; for f in /run/secrets/key /site/page /built /tmp/started; "
        script += "do cat $f; echo; done"
        self.assertEqual(node.cli("exec", f"{APP}/web", "--", "sh", "-c", script).stdout.split(), [word] * 6)
        for each in self.nodes.nodes:
            reply = each.run("curl", "-sSf", "-m5", "-H", f"Host: {word}.test", "http://127.0.0.1/settings")
            self.assertEqual(reply.stdout, word)
        found, is_whole = state(node), word == "first"
        self.assertEqual((bool(found["standby"]), bool(found["databases"])), (is_whole, is_whole))

    def test_all_front_ends_store_refuse_and_roll_back_the_same(self):
        self.nodes = self.keep(databases.DatabaseCluster())
        self.nodes[0].cli("image", "import", busybox_image(self.nodes[0].directory / "base.tar", "base:1"))
        # `WebUI` sends the requests of `API`, each after its plan.
        self.compare(Up, WebUI, Git, FromHub)


class BadInput(FrontsTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, "--min-healthy", "2s"))

    def setUp(self):
        self.one = self.nodes.settled().followers()[0]
        self.states = {}
        for word in ("second", "first"):
            API(self, self.one).deploy(self.project(word))
            self.states[word] = state(self.one)

    def release(self):
        return self.one.api("GET", PATH)["release"]

    def test_two_deploys_at_once_leave_one_whole_project(self):
        with ThreadPoolExecutor() as pool:
            projects = [self.project("second"), self.project("first")]
            replies = list(pool.map(put, self.nodes.followers(), projects))
        self.assertLessEqual({status for status, _ in replies}, {200, 202, 409}, replies)
        self.assertLess(min(status for status, _ in replies), 300, replies)
        finish(self.one)
        self.assertIn(state(self.one), list(self.states.values()))

    def test_a_stale_plan_changes_nothing(self):
        plan = put(self.one, self.project("stale"), "dry_run=true")[1]
        API(self, self.one).deploy(self.project("second"))
        status, problem = put(self.one, self.project("stale"), f"plan={plan['id']}")
        self.assertIn(status, (409, 412), problem)
        self.assertIn("plan", problem["detail"])
        self.assertEqual(state(self.one), self.states["second"])

    def test_a_killed_client_deploys_nothing_or_everything(self):
        release, body = self.release(), archive(texts(self.project("cut")))
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(self.one.socket))
            head = f"PUT {PATH}/project HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-tar\r\n"
            client.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body[:-1])
        up = Up(self, self.one)
        up.write(self.project("second"))
        command = [self.one.programs / "hivemind", "up"]
        with subprocess.Popen(command, cwd=up.folder, env=self.one.env, stderr=subprocess.DEVNULL) as process:
            try:
                eventually(lambda: self.release() > release, "the release")
                self.assertIsNone(process.poll())
            finally:
                process.kill()
        finish(self.one)
        self.assertEqual((self.release(), state(self.one)), (release + 1, self.states["second"]))

    def test_the_next_leader_finishes_a_deploy(self):
        leader = self.nodes.leader()
        self.assertEqual(put(self.one, self.project("second"))[0], 202)
        self.assertEqual(self.one.api("GET", PATH)["rollout"]["state"], "running")
        leader.kill()
        self.nodes.leader()
        # The volume may be on that node.
        leader.start()
        finish(self.one)
        self.assertEqual(state(self.one), self.states["second"])
