# SPDX-License-Identifier: Apache-2.0
"""Interrupted and slow pulls, unusual layers, pulls on two nodes, and logins that expire."""

import json
import os
import shutil
import subprocess
import tarfile

from nodes import NodeTest, eventually

from apps.layer_cases import LayerTest, containerd, directory, large_layer, member
from apps.registries import MIB, Registry, RegistryTest, digest_of, write_helper


def start_pull(node, *words):
    command = [*node.enter, node.programs / "hivemind", "image", "pull", *words]
    return subprocess.Popen(command, env=node.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def received(node, layer):
    layers = [each for pull in node.api("GET", "/v1/images/pulls")["items"] for each in pull["layers"]]
    return max((each["received_bytes"] for each in layers if each["digest"] == layer), default=0)


class Resumption(RegistryTest):
    def fail_at(self, image, layer, offset):
        self.registry.breaks[layer] = offset
        self.one.cli("image", "pull", image, code=1)
        self.registry.breaks.clear()
        self.registry.sent.clear()

    def test_a_registry_that_ignores_range_repeats_only_the_partial_layer(self):
        image, (finished, broken) = self.registry.push("no-range", MIB, 3 * MIB)
        self.registry.ignores_range = True
        self.fail_at(image, broken, 2 * MIB)
        self.one.cli("image", "pull", image)
        self.assertEqual(self.registry.sent, {broken: self.registry.size(broken)})

    def test_prune_deletes_the_data_of_an_interrupted_pull(self):
        image, (layer,) = self.registry.push("pruned", 2 * MIB)
        self.fail_at(image, layer, MIB)
        self.assertIn("<interrupted pulls>", self.one.cli("system", "prune", "--dry-run").stdout)
        self.one.cli("system", "prune", "--yes")
        self.assertNotIn(layer, containerd(self.one, "content", "active"))
        self.assertEqual(containerd(self.one, "leases", "list", "--quiet"), "")

    def test_wrong_bytes_of_an_earlier_attempt_are_replaced(self):
        image, (layer,) = self.registry.push("healed", 3 * MIB)
        kind, content = self.registry.content[layer]
        self.registry.content[layer] = kind, bytes(len(content))
        self.fail_at(image, layer, MIB)
        self.registry.content[layer] = kind, content
        self.one.cli("image", "pull", image)
        self.assertEqual(self.registry.sent[layer], 2 * len(content) - MIB)

    def test_a_pull_continues_after_the_daemon_was_killed_and_leaves_no_lease(self):
        before = containerd(self.one, "leases", "list", "--quiet")
        image, (layer,) = self.registry.push("killed", 8 * MIB)
        self.registry.bytes_per_second = MIB // 2
        with start_pull(self.one, image):
            eventually(lambda: received(self.one, layer) > 3 * MIB, "a part of the layer")
            self.one.kill()
        self.one.start()
        self.registry.bytes_per_second = None
        self.registry.sent.clear()
        self.one.cli("image", "pull", image)
        self.assertLess(self.registry.sent[layer], 6 * MIB)
        self.assertEqual(containerd(self.one, "leases", "list", "--quiet"), before)

    def test_a_deploy_outlasts_its_deadlines_while_its_pull_makes_progress(self):
        """The rollout's deadline is two minutes, and the CLI's five."""
        image, _ = self.registry.push("slow", 10 * MIB)
        self.registry.bytes_per_second = 32 << 10
        self.addCleanup(self.one.discard, "app", "delete", "slow", "--yes")
        command = ["--before-release", "/bin/true", "--before-release-timeout", "60s"]
        done = self.one.cli("app", "deploy", "slow", "--image", image, *command, timeout=600)
        self.assertRegex(done.stderr, r"pulling \S+: 9 of 1\d MiB after \d+ s")
        self.assertIsNone(self.one.json("ps", "slow")["items"][0].get("reason"))

    def test_a_deploy_fails_if_the_download_always_breaks_off_at_the_same_place(self):
        image, (layer,) = self.registry.push("stuck", 2 * MIB)
        self.registry.ignores_range, self.registry.breaks[layer] = True, MIB
        self.addCleanup(self.one.discard, "app", "delete", "stuck", "--yes")
        done = self.one.cli("app", "deploy", "stuck", "--image", image, code=None, timeout=280)
        self.assertRegex(done.stderr, r"no progress for 120 s: cannot reach registry")
        self.assertEqual(len(self.registry.manifest_downloads("stuck")), 2)


class Layers(LayerTest):
    def test_zstd_and_uncompressed_layers(self):
        for name, compression in (("zstd", "+zstd"), ("plain", "")):
            layers = [large_layer(name, directory("a"), member("a/" + "b" * 200), tar_format=tarfile.GNU_FORMAT)]
            image, _ = self.registry.push_layers(name, layers, compression)
            self.assertEqual(self.pull_like_containerd(image), [name])

    def test_a_repeated_layer_and_one_that_another_image_has(self):
        shared, repeated = large_layer("shared"), large_layer("repeated")
        first, (digest,) = self.registry.push_layers("first", [shared])
        self.one.cli("image", "pull", first)
        self.registry.sent.clear()
        second, _ = self.registry.push_layers("second", [shared, repeated, repeated])
        self.one.cli("image", "pull", second)
        self.assertNotIn(digest, self.registry.sent)
        self.one.cli("image", "rm", first)
        self.assertEqual(self.pull_like_containerd(second), ["shared", "repeated"])

    def test_unusual_layers_are_left_to_containerd(self):
        link = member("link", tarfile.SYMTYPE, linkname="bin")
        cases = {
            "lowest": [member("gone"), member(".wh.gone")],
            "twice": [member("file", content=b"1"), member("file", content=b"2")],
            "trusted": [directory("bin", pax_headers={"SCHILY.xattr.trusted.overlay.redirect": "/etc"})],
            "linked": [link, member("again", tarfile.LNKTYPE, linkname="link")],
            "upwards": [member("../up")],
        }
        layers = [large_layer(name, *members) for name, members in cases.items()]
        image, _ = self.registry.push_layers("unusual", layers, has_base=False)
        self.assertEqual(self.pull_like_containerd(image), [])

    def test_links_in_a_layer_do_not_lead_to_the_host(self):
        outside = self.one.directory / "outside"
        outside.mkdir(mode=0o700)
        link = member("link", tarfile.SYMTYPE, linkname=str(outside))
        for name, last in (("file", member("link/file")), ("mode", member("b", tarfile.LNKTYPE, linkname="link"))):
            image, _ = self.registry.push_layers(name, [large_layer(name, link, last)])
            self.one.cli("image", "pull", image)
        self.assertEqual((os.listdir(outside), outside.stat().st_mode & 0o777), ([], 0o700))

    def test_a_wrong_diff_id_or_a_truncated_layer_leaves_no_snapshot(self):
        self.one.cli("image", "pull", self.registry.push("base")[0])
        before = containerd(self.one, "snapshots", "list")
        image, _ = self.registry.push_layers("wrong", [large_layer("wrong")], diff_ids=[digest_of(b"other")])
        self.assertRegex(self.one.cli("image", "pull", image, code=None).stderr, "unpacks to sha256:.* instead of")
        image, _ = self.registry.push_layers("cut", [large_layer("cut")[: 5 * MIB // 2]])
        self.assertIn("cannot unpack layer", self.one.cli("image", "pull", image, code=None).stderr)
        self.assertEqual(containerd(self.one, "snapshots", "list"), before)


class WithoutIgzip(LayerTest):
    def test_zlib_takes_its_place(self):
        # The daemon also looks for containerd outside its PATH.
        path, self.one.env["PATH"] = self.one.env["PATH"], str(self.one.directory)
        for name in ("nsenter", "ip"):
            (self.one.directory / name).symlink_to(shutil.which(name))
        self.one.restart()
        self.one.env["PATH"] = path
        image, _ = self.registry.push_layers("zlib", [large_layer("zlib")])
        self.assertEqual(self.pull_like_containerd(image), ["zlib"])


class TwoNodes(NodeTest):
    def nodes_and_registry(self):
        cluster = self.real_cluster(2)
        registry = self.keep(Registry(cluster.network.gateway))
        for node in cluster:
            node.flags += ["--insecure-registry", registry.host]
            node.restart(wait=False)
        cluster.settled()
        return cluster, registry

    def test_a_node_fetches_layers_while_the_rollout_is_on_the_other_one(self):
        cluster, registry = self.nodes_and_registry()
        cluster[0].cli("app", "deploy", "web", "--image", registry.push("old")[0], "--replicas", "2")
        image, (small, large) = registry.push("new", MIB, 24 * MIB)
        registry.bytes_per_second = MIB // 2
        registry.sent.clear()
        cluster[0].cli("app", "deploy", "web", "--image", image, "--replicas", "2", "--no-wait")
        eventually(lambda: all(received(node, small) == registry.size(small) for node in cluster), "the small layer")
        self.assertLess(registry.sent[large], registry.size(large))
        registry.bytes_per_second = None

        def tasks():
            return [(task["image"], task["state"]) for task in cluster[0].json("ps", "web")["items"]]

        eventually(lambda: tasks() == [(image, "running")] * 2, "the new tasks")
        self.assertEqual([registry.sent[small], registry.sent[large]], [registry.size(small), registry.size(large)])
        self.assertEqual(len(registry.manifest_downloads("new")), 2)

    def test_a_namespace_cannot_follow_the_pull_of_another_one(self):
        cluster, registry = self.nodes_and_registry()
        image, (layer,) = registry.push("private", 24 * MIB)
        registry.logins, registry.bytes_per_second = ["anna:secret"], MIB // 2
        login = ["registry", "login", registry.host, "-u", "anna", "--password-stdin", "--namespace", "shop"]
        cluster[0].cli(*login, stdin="secret")
        pinned = f"{registry.host}/private@{registry.tags['private']}"
        with start_pull(cluster[0], image, "--namespace", "shop") as first:
            eventually(lambda: layer in registry.sent, "the download")
            cluster[1].cli("image", "pull", pinned, "--namespace", "blog", code=5)
            with start_pull(cluster[1], pinned, "--namespace", "shop") as second:
                registry.bytes_per_second = None
        self.assertEqual((first.returncode, second.returncode, registry.sent[layer]), (0, 0, registry.size(layer)))

    def test_a_node_asks_the_registry_when_the_first_one_dies(self):
        cluster, registry = self.nodes_and_registry()
        image, (small, large) = registry.push("orphaned", MIB, 24 * MIB)
        registry.bytes_per_second = MIB // 2
        with start_pull(cluster[0], image):
            eventually(lambda: large in registry.sent, "the download")
            with start_pull(cluster[1], image) as second:
                eventually(lambda: received(cluster[1], small) == registry.size(small), "the small layer")
                cluster[0].kill()
                registry.bytes_per_second = None
        self.assertEqual((second.returncode, registry.sent[small]), (0, registry.size(small)))

    def test_nodes_share_manifests_and_partial_layers_come_from_another_node(self):
        cluster, registry = self.nodes_and_registry()
        image, (layer,) = registry.push("shared", 6 * MIB)
        cluster[0].cli("app", "deploy", "web", "--image", image, "--dry-run")
        registry.breaks[layer] = 3 * MIB + 16384
        cluster[1].cli("image", "pull", image, code=1)
        self.assertIn(layer, containerd(cluster[1], "content", "active"))
        registry.breaks.clear()
        cluster[0].cli("image", "pull", image)
        self.assertEqual(len(registry.manifest_downloads("shared")), 2)

        def bytes_in():
            return int(cluster[1].run("grep", "eth0", "/proc/net/dev").stdout.split(":")[1].split()[0])

        registry.sent.clear()
        before = bytes_in()
        cluster[1].cli("image", "pull", image)
        self.assertEqual(registry.sent, {})
        self.assertLess(bytes_in() - before, 4.5 * MIB)


class Logins(RegistryTest):
    def users(self):
        return [login["username"] for login in self.one.json("registry", "ls")["items"]]

    def test_up_renews_the_logins_of_two_registries(self):
        services = {name: {"image": r.push(name)[0]} for name, r in (("a", self.registry), ("b", self.other))}
        (self.one.directory / "compose.yaml").write_text(json.dumps({"name": "two", "services": services}))
        self.addCleanup(self.one.discard, "app", "delete", "two", "--yes")
        for login in ("AWS:monday", "AWS:tuesday"):
            self.registry.logins = self.other.logins = [login]
            self.one.cli("up", "-d", env=self.docker_environment(login))
        self.assertEqual(self.users(), ["AWS", "AWS"])

    def test_a_valid_login_stays_and_an_expired_one_is_replaced(self):
        image, _ = self.registry.push("team")
        self.registry.logins = ["ci:one", "anna:two"]
        self.one.cli("registry", "login", self.registry.host, "-u", "ci", "--password-stdin", stdin="one")
        environment = self.docker_environment("anna:two", static=True)
        self.one.cli("image", "pull", f"{self.registry.host}/typo:1", env=environment, code=5)
        self.assertEqual(self.users(), ["ci"])
        self.registry.logins = ["anna:two"]
        self.one.cli("image", "pull", image, env=environment)
        self.assertEqual(self.users(), ["anna"])

    def test_the_users_login_lifts_the_limit_of_anonymous_pulls(self):
        image, _ = self.registry.push("limited")
        self.registry.logins, self.registry.limits_anonymous = ["anna:two"], True
        self.assertIn("rate-limiting", self.one.cli("image", "pull", image, code=1).stderr)
        done = self.one.cli("image", "pull", image, env=self.docker_environment("anna:two"))
        self.assertIn("limits anonymous pulls", done.stderr)


class NodeHelper(RegistryTest):
    @classmethod
    def flags(cls):
        program = write_helper(cls.one.directory, "node")
        scopes = [cls.registry.host, f"trusted//{cls.registry.host}"]
        return [word for scope in scopes for word in ("--registry-helper", f"{scope}={program}")]

    def rotate(self, login):
        self.registry.logins = [login]
        (self.one.directory / "node.login").write_text(login)

    def test_a_node_renews_its_login_and_stores_none(self):
        for day in ("monday", "tuesday"):
            self.rotate(f"AWS:{day}")
            self.one.api("POST", "/v1/images/pull", {"image": self.registry.push(day, MIB, MIB)[0]})
        self.assertEqual((self.one.directory / "node.runs").read_text().split()[-1], self.registry.host)
        self.assertEqual(self.one.json("registry", "ls")["items"], [])
        self.assertNotIn('tuesday"', self.one.log)

    def test_only_the_named_namespace_may_use_it_and_nobody_pushes_with_it(self):
        self.rotate("AWS:wednesday")
        image, _ = self.registry.push("scoped")
        self.one.cli("image", "pull", image, "--namespace", "trusted")
        self.assertIn("anonymous", self.one.cli("image", "pull", image, "--namespace", "other", code=5).stderr)
        self.one.cli("image", "pull", image)
        self.assertIn("anonymous", self.one.cli("image", "push", image, code=5).stderr)

    def test_a_failing_program_is_named_without_its_output(self):
        self.rotate(":")
        done = self.one.cli("image", "pull", self.registry.push("failing")[0], code=1)
        self.assertIn("docker-credential-node` exited with code 3", done.stderr)
        self.assertNotIn("s3cr3t", done.stderr + self.one.log)
        self.rotate("AWS:thursday")
        eventually(lambda: self.one.cli("image", "pull", f"{self.registry.host}/failing:1"), "the program to run again")
