# SPDX-License-Identifier: Apache-2.0
"""A cluster streams the output of long commands to a hub that takes it."""

from hubs import ControlPlane, Hub, TLSProxy, connect
from nodes import DEADLINE, NodeTest


class Output(NodeTest):
    def test_a_build_and_its_rollout_are_printed_without_secrets(self):
        hub, site = self.enterContext(Hub()), self.real_cluster(1, "--min-healthy", "4s")
        proxy = self.enterContext(TLSProxy(hub, site.network.gateway))
        connect(site[0], proxy.url, hub.token(), "--role", "operator", "--ca-file", proxy.ca, name="a")
        (folder := site[0].directory / "shop").mkdir()
        (folder / "key").write_text("open-sesame")
        step = "RUN --mount=type=secret,id=key echo step-$((6 * 7)) $(cat /run/secrets/key) && sleep 4"
        (folder / "Dockerfile").write_text(f"FROM {site.import_image()}\n{step}\n")
        (folder / "compose.yaml").write_text(
            "services: {web: {build: {context: ., secrets: [key]}, restart: always}}\nsecrets: {key: {file: key}}\n"
        )
        printed = hub.cli("deploy", "shop", "--file", folder, "--cluster", "a", timeout=5 * DEADLINE).stderr
        self.assertRegex(printed, r"(?s)\na \| [^\n]*step-42.*\na \| \d of 1 tasks are updated.*\na: succeeded")
        self.assertNotIn("open-sesame", printed)

    def test_a_hub_without_the_call_is_asked_once_and_gets_the_result(self):
        node, plane = self.node("--min-healthy", "3s"), self.enterContext(ControlPlane())
        plane.faults["output"] = (404, "")
        connect(node, plane.url, plane.TOKEN, "--role", "operator")
        for tag in 1, 2:
            self.assertTrue(plane.run("deploy", {"name": "web", "image": f"web:{tag}", "replicas": 2})["success"])
            self.assertEqual((len(plane.bodies("output")), len(plane.bodies("register"))), (tag, 1))
