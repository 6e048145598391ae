# SPDX-License-Identifier: Apache-2.0
"""Models while a node, a hub or the daemon is down."""

import time
from concurrent.futures import ThreadPoolExecutor

from nodes import eventually

from models.model_hub import CHAT, ModelHub
from models.test_models import CUSTOM, ModelTest


class LostNode(ModelTest):
    def test_a_new_leader_reports_that_a_replica_on_the_killed_leader_cannot_stop(self):
        cluster = self.cluster(3, "--min-healthy", "0s")
        leader, (first, _) = cluster.leader(), cluster.followers()
        stream = self.stream(first, "/events?kind=model")
        self.apply(first, CUSTOM.format(name="chat", version=1, command="serve") + "replicas: 3\n")
        stream.wait("model.activation.completed")
        leader.kill()
        eventually(lambda: first.http("POST", "/v1/apps/chat/stop")[0] < 300, "a new leader")
        self.assertIn(leader.name, stream.wait("model.deactivation.failed")["data"]["error"])
        leader.start()
        stream.wait("model.deactivation.completed")
        self.assertEqual(stream.steps("chat").count("activation.started"), 1)

    def test_a_download_says_that_its_node_is_down_and_resumes(self):
        cluster, hub = self.cluster(3), self.enterContext(ModelHub())
        leader, (lost, _) = cluster.leader(), cluster.followers()
        hub.downloads.clear()
        leader.cli("model", "install", CHAT, "--endpoint", hub.url, "--node", lost.name, "--no-wait")
        lost.kill()
        down = f"node `{lost.name}` is down"
        eventually(lambda: down in leader.cli("job", "ls").stdout, "the reason")
        self.assertIn(down, leader.cli("why", "job", "tiny-chat.install", code=None).stdout)
        self.assertIn(down, leader.cli("job", "logs", "tiny-chat.install").stdout)
        self.assertIn(f"stalled: node {lost.name} is down", leader.cli("model", "ls").stdout)
        self.assertEqual(
            leader.cli("job", "wait", "tiny-chat.install", "--timeout", "3s", code=10).stderr.count(down), 1
        )
        hub.downloads.set()
        lost.start()
        leader.cli("job", "wait", "tiny-chat.install")
        self.assertNotIn("down", leader.cli("job", "ls").stdout + leader.cli("model", "ls").stdout)

    def test_a_download_says_that_its_hub_is_down(self):
        node, hub = self.node(), self.enterContext(ModelHub())
        hub.downloads.clear()
        node.cli("model", "install", CHAT, "--endpoint", hub.url, "--no-wait")
        node.kill()
        hub.close()
        node.start()
        for words in (["job", "ls"], ["model", "ls"], ["why", "job", "tiny-chat.install"]):
            eventually(lambda words=words: "waiting to retry" in node.cli(*words, code=None).stdout, "the reason")

    def test_an_installation_that_loses_its_daemon_says_how_to_follow_it_again(self):
        node, hub = self.node(), self.enterContext(ModelHub())
        hub.downloads.clear()
        with ThreadPoolExecutor() as pool:
            install = pool.submit(node.cli, "model", "install", CHAT, "--endpoint", hub.url, code=3)
            eventually(lambda: any("/resolve/" in path for path, _ in hub.requests), "the download")
            time.sleep(1)  # The daemon's reply must reach the CLI first.
            node.kill()
            self.assertIn("hivemind job wait tiny-chat.install", install.result().stderr)
