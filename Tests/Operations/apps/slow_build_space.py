# SPDX-License-Identifier: Apache-2.0
"""The disk space of builds: `system df`, `system prune`, Docker's commands, and what a node deletes automatically."""

import os
import shutil
import time

from assembled_images import busybox_image
from nodes import PROGRAMS, NodeTest, eventually, needs, released, run

MIB = 1 << 20


def fill(node, name, megabytes=1, idle_days=0):
    """Creates a cache without a builder."""
    path = node.data / "build-cache" / name
    path.mkdir(parents=True)
    (path / "layer").write_bytes(b"x" * megabytes * MIB)
    os.utime(path, (time.time() - idle_days * 86400,) * 2)


def caches(node):
    return sorted(os.listdir(node.data / "build-cache"))


class Caches(NodeTest):
    def test_the_caches_of_all_nodes_are_shown_and_pruned(self):
        nodes = self.cluster(2)
        fill(nodes[0], "default_docker", 2)
        fill(nodes[1], "team_api1", 3)
        parts = {disk["node"]: disk["build_cache"] for disk in nodes[0].json("system", "df")["items"]}
        self.assertEqual({node: part["unused_bytes"] // MIB for node, part in parts.items()}, {"node1": 2, "node2": 3})
        self.assertIn("build cache", nodes[0].cli("system", "df").stdout)
        # Clients of 0.4.0 cannot read the new kind.
        self.assertEqual(nodes[0].api("GET", "/v1/system/prune")["items"], [])
        self.assertIn("nothing to remove", nodes[0].cli("image", "prune", "--yes").stdout)
        outside = {"kind": "build_cache", "name": "..", "node": "node2", "size_bytes": 0}
        self.assertEqual(nodes[0].api("POST", "/v1/system/prune", {"items": [outside]})["items"], [])
        self.assertIn("removed 2 build caches, 5", nodes[0].cli("system", "prune", "--yes").stdout)
        self.assertEqual([caches(node) for node in nodes], [[], []])

    def test_a_cluster_is_pruned_during_its_upgrade(self):
        old, new = self.cluster(2, programs=released("0.5.0"))
        new.programs = PROGRAMS
        new.restart().settled()
        fill(new, "default_docker")
        for node in (old, new):
            node.cli("image", "pull", "nginx")
        eventually(lambda: len(old.json("system", "prune", "--dry-run")["items"]) == 3, "both nodes to answer")
        self.assertEqual(len(old.json("system", "df")["items"]), 2)
        self.assertIn("removed 2 images and 1 build cache", new.cli("system", "prune", "--yes").stdout)

    def test_old_caches_expire_and_a_filling_disk_frees_the_others(self):
        node = self.node()
        node.stop()
        shutil.rmtree(node.data)
        node.data.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=400m,mode=700", "tmpfs", node.data)
        self.addCleanup(run, "umount", "--lazy", node.data)
        fill(node, "default_docker", idle_days=15)
        fill(node, "team_gitofnosource")
        fill(node, "team_api1", 40, idle_days=2)
        fill(node, "team_api2", 10, idle_days=1)
        fill(node, "team_api3", 10)
        (node.data / "git/interrupted/files").mkdir(parents=True)
        node.start().settled()
        eventually(lambda: caches(node) == ["team_api1", "team_api2", "team_api3"], "the expiry")
        self.assertFalse((node.data / "git/interrupted").exists())
        (node.data / "filler").write_bytes(b"x" * (shutil.disk_usage(node.data).free - 50 * MIB))
        eventually(lambda: caches(node) == ["team_api2", "team_api3"], "the deletion of the oldest cache")


class Builds(NodeTest):
    def build(self, node, *steps, **options):
        folder = node.directory / "site"
        folder.mkdir(exist_ok=True)
        (folder / "Dockerfile").write_text("\n".join(["FROM base:1", *steps, 'CMD ["sleep", "inf"]', ""]))
        return node.cli("build", "-t", "site:1", folder, timeout=600, **options)

    def start(self, count):
        nodes = self.real_cluster(count, "--min-healthy", "0s")
        nodes[0].cli("image", "import", busybox_image(nodes[0].directory / "base.tar", "base:1"))
        return nodes

    def test_replaced_builds_go_from_all_nodes_unless_a_release_needs_them(self):
        nodes, digests = self.start(2), []
        for version in range(3):
            self.build(nodes[0], f"LABEL version={version}")
            app = "gone" if version == 1 else "site"
            digests.append(nodes[0].api("GET", "/v1/images/details?name=site:1")["digest"])
            nodes[0].cli(
                "deploy", app, "--image", "site:1", "--stop-timeout", "0s", "--constraint", "node.hostname==node2"
            )
        nodes[0].cli("app", "delete", "gone", "--yes")

        def stored(node):
            return {image["digest"] for image in node.api("GET", "/v1/images")["items"]} & set(digests)

        eventually(lambda: all(stored(node) == {digests[0], digests[2]} for node in nodes), "the deletion", within=300)
        nodes[0].cli("app", "rollback", "site")
        nodes[0].cli("app", "delete", "site", "--yes")
        unused = nodes[0].api("GET", "/v1/system/prune?all=true")["items"]
        marks = {(item.get("is_built"), item.get("is_imported")) for item in unused if "/site" in item["name"]}
        self.assertEqual(marks, {(True, None)})

    def test_the_cache_of_a_failed_build_is_freed_by_both_clients(self):
        docker, (node,) = needs(shutil.which("docker"), "the docker CLI"), self.start(1)
        env = {"DOCKER_HOST": f"unix://{node.directory}/docker.sock", "DOCKER_BUILDKIT": "0"}
        node.flags += ["--docker-socket", node.directory / "docker.sock"]
        node.restart().settled()
        node.cli("deploy", "base", "--image", "base:1", "--stop-timeout", "0s", "--", "sleep", "inf")
        steps = ["RUN head -c 20000000 /dev/urandom >/packages", "RUN false"]
        self.assertIn("RUN false", self.build(node, *steps, code=1).stderr)
        self.assertGreater(node.json("system", "df")["items"][0]["build_cache"]["unused_bytes"], 20e6)
        self.assertRegex(node.run(docker, "system", "df", env=env).stdout, r"Build Cache +1 +0 +\d+\.?\d*MB")
        for flags in (["--filter", "until=1h"], ["--filter", "type=exec.cachemount"], ["--keep-storage", "5GB"]):
            node.run(docker, "builder", "prune", "-f", *flags, env=env)
            self.assertEqual(caches(node), ["default_docker"], flags)
        self.assertRegex(node.run(docker, "builder", "prune", "-af", env=env).stdout, r"\d+MB")
        self.assertEqual(caches(node), [])
        self.build(node, *steps, code=1)
        self.assertIn("1 build cache", node.cli("system", "prune", "--yes").stdout)
        self.assertEqual(caches(node), [])
