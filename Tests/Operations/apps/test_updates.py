# SPDX-License-Identifier: Apache-2.0
"""`image outdated` with a real registry. slow_updates.py waits for the schedules of `auto_update`."""

from nodes import Cluster

from apps.image_updates import PLATFORMS, UpdateTest


class Outdated(UpdateTest):
    @classmethod
    def setUpClass(cls):
        cls.start(cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", real=True)))

    def test_a_moved_tag_is_found_unless_only_another_platform_changed(self):
        first, image = self.registry.publish("web", "1", platforms=PLATFORMS), self.registry.image("web")
        pinned = self.service("web", None, image=f"{image}@{first}", scale=0)
        self.up("shop", {"web": self.service("web", "0 4 1 1 *"), "pinned": pinned})
        self.registry.publish("web", "1", platforms=(*PLATFORMS, "riscv64"))
        self.assertIn("up to date", self.one.cli("image", "outdated").stdout)
        second = self.registry.publish("web", "2", platforms=PLATFORMS)
        seen = len(self.registry.requests("web"))
        (item,) = self.one.json("image", "outdated")["items"]
        wanted = {"namespace": "default", "app": "shop", "service": "web", "image": image}
        self.assertLessEqual((wanted | {"digest": first, "latest_digest": second}).items(), item.items())
        self.assertIn("-01-01T04:00", item["next_update_at"])
        self.assertEqual(self.registry.requests("web")[seen:], ["HEAD", "GET"])
        exported = self.one.cli("app", "export", "shop").stdout
        self.assertIn("0 4 1 1 *", exported)
        self.assertEqual(exported.count(first), 1, "only the pinned service has a digest")
        self.one.cli("app", "update", "shop", "--service", "web", "--image", image)
        self.assertEqual(self.outdated("shop"), {})
