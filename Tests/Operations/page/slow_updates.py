# SPDX-License-Identifier: Apache-2.0
"""The web UI shows outdated images and updates them, and it prunes the build cache."""

from apps.image_updates import Registry
from nodes import Cluster, eventually

from page.support import PageTest


class Updates(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "0s", real=True))
        cls.registry = Registry(cls.nodes.network.gateway)
        cls.addClassCleanup(cls.registry.remove)
        cls.nodes[0].flags += ["--insecure-registry", cls.registry.address]
        return cls.nodes[0].restart().settled()

    def test_an_outdated_service_is_shown_and_updated(self):
        page = self.page
        self.registry.publish("web", "1")
        self.one.cli("deploy", "shop", "--image", self.registry.image("web"))
        page.go("updates")
        page.shows("outdated", "All images are up to date")
        latest = self.registry.publish("web", "2")
        page.press("check-updates")
        page.shows("outdated", "shop", latest[7:19], "Manual")
        page.inspect("updates")
        for place in ("images", "apps/default/shop"):
            page.go(place)
            page.shows("outdated-note", "shop")
        page.go("updates")
        page.act("update-image")
        page.shows("outdated", "All images are up to date")
        self.assertEqual(self.one.json("app", "info", "shop")["services"][0]["spec"]["image_digest"], latest)

    def test_the_build_cache_is_pruned(self):
        cache = self.one.data / "build-cache/default_docker"
        cache.mkdir(parents=True)
        self.page.go("images")
        self.page.press("prune")
        self.page.shows("prune-form", "Build cache default_docker")
        self.page.press("confirm")
        eventually(lambda: not cache.exists(), "the deletion")
