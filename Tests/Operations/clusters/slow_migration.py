# SPDX-License-Identifier: Apache-2.0
"""Upgrades from every release: single nodes, both paths for a cluster, and what this version refuses to do."""

import functools
import json
import shutil
import time

from nodes import DEADLINE, PROGRAMS, released, run
from upgrades import (
    LATEST_RELEASE,
    Load,
    UpgradeTest,
    newest_log,
    recover,
    sha256,
    start_upgraded,
    stop_all,
    tasks,
    upgrade_directly,
    web_call,
)

from clusters.migrations import COPY, MigrationTest, stored_level

# After a recovery, the tasks of a missing node normally move after 30 seconds.
LATE_SECONDS = 45


def checksums(node):
    """Reading a state may create an empty WAL, so empty files do not count."""
    patterns = ("state.sqlite", "state.sqlite-wal", "node.json", "log/*", "snapshots/*", "before-*/*")
    paths = [path for pattern in patterns for path in node.data.glob(pattern)]
    return {path: sha256(path) for path in paths if path.is_file() and path.stat().st_size}


def cluster_id(node):
    return json.loads((node.data / "node.json").read_text())["cluster_id"]


class SingleNode(MigrationTest):
    def opens(self, version):
        node, _ = self.upgrade_single_node(version, real=True)
        self.assertEqual((node.data / COPY).exists(), version != LATEST_RELEASE)
        for name in ("early", "late"):
            self.assert_usable(node, name)

    def test_0_1_0(self):
        self.opens("0.1.0")

    def test_0_2_0(self):
        self.opens("0.2.0")

    def test_0_3_0(self):
        self.opens("0.3.0")

    def test_0_4_0(self):
        self.opens("0.4.0")

    def test_0_5_0(self):
        self.opens("0.5.0")

    def kill_at(self, node, has_reached, delay):
        node.start(wait=False)
        end = time.monotonic() + DEADLINE
        # `eventually` would pause for longer than the conversion takes.
        while not has_reached():
            assert node.process.poll() is None and time.monotonic() < end, "the daemon did not reach the moment"
            time.sleep(0.001)
        time.sleep(delay)
        node.kill()

    def survives_kills(self, version):
        cluster = self.old_cluster(version, 1)
        node = cluster[0]
        level = stored_level(node.data)
        before = self.kill_with_unapplied_entries(node)
        run("cp", "-a", node.data, original := node.directory / "original")
        node.programs = PROGRAMS
        moments = {
            "copy": (lambda: any(node.data.glob(f"*{COPY}*")), (0, 0.005, 0.02, 0.05, 0.1)),
            "converted": (lambda: "converted the cluster state" in node.log, (0, 0.05)),
            "raised": (lambda: "raised the cluster's feature level" in node.log, (0, 0.02)),
        }
        for name, (has_reached, delays) in moments.items():
            for delay in delays:
                with self.subTest(moment=name, delay=delay):
                    node.kill()
                    shutil.rmtree(node.data)
                    run("cp", "-a", original, node.data)
                    (node.directory / "daemon.log").unlink()
                    self.kill_at(node, has_reached, delay)
                    node.start()
                    self.assert_upgraded(cluster, before)
                    self.assertEqual(stored_level(node.data / COPY), level)

    def test_the_first_start_with_data_of_0_1_0_is_killed(self):
        self.survives_kills("0.1.0")

    def test_the_first_start_with_data_of_0_4_0_is_killed(self):
        self.survives_kills("0.4.0")


class ThreeNodes(MigrationTest):
    def prepare(self, version):
        """Returns the cluster, and load on an app that has a replica on every node."""
        cluster = self.old_cluster(version, 3, real=True)
        self.store(cluster[2], "shop")
        cluster[0].cli("app", "deploy", "web", "--image", self.image, "--mode", "global", "--port", "8080:8080")
        cluster.settled()
        self.before, self.tasks = self.user_data(cluster[0]), tasks(cluster[0])
        self.assertEqual(len(self.tasks), 4)
        return cluster, Load({node.name: web_call(node, 8080) for node in cluster})

    def assert_undisturbed(self, cluster):
        self.assert_upgraded(cluster, self.before)
        self.assert_same_tasks(cluster[0], self.tasks)
        self.assertEqual([row["role"] for row in cluster[0].api("GET", "/v1/nodes")["items"]], ["voter"] * 3)
        self.assert_usable(cluster[0], "shop")

    def test_two_rolling_upgrades_through_the_latest_release(self):
        cluster, load = self.prepare("0.2.0")
        # On a busy machine a restart can take longer than the default, after which tasks move.
        cluster[0].cli("cluster", "set", "--down-after", "60s")
        with load:
            for programs in (released(LATEST_RELEASE), PROGRAMS):
                for node in [*cluster.followers(), cluster.leader()]:
                    node.programs = programs
                    node.restart()
                    cluster.wait_healthy()
                cluster.settled()
        self.assert_undisturbed(cluster)

    def test_a_direct_upgrade(self):
        cluster, load = self.prepare("0.1.0")
        with load:
            upgrade_directly(cluster.nodes)
        self.assert_undisturbed(cluster)
        self.assertEqual(sum((node.data / COPY).exists() for node in cluster), 2)

    def test_a_late_node_keeps_its_tasks_and_rejoins_only_with_the_new_program(self):
        cluster, load = self.prepare("0.4.0")
        with load:
            stop_all(cluster.nodes)
            chosen = newest_log(cluster.nodes)
            prompt, late = (node for node in cluster if node is not chosen)
            old_id = cluster_id(late)
            recover(chosen, "--yes")
            start_upgraded([chosen, prompt])
            prompt.cli("config", "set", "meanwhile", "new")
            late.start(wait=False)
            time.sleep(LATE_SECONDS)
            self.assertEqual((late.process.poll(), cluster_id(late)), (None, old_id))
            self.assertEqual(late.http("GET", "/v1/configs/meanwhile?consistency=local")[0], 404)
            late.stop()
            start_upgraded([late])
        self.assert_undisturbed(cluster)


class Refusals(MigrationTest, UpgradeTest):
    def member_exits_unchanged(self, version):
        cluster = self.old_cluster(version, 2)
        self.store(cluster[0], "shop")
        before = self.user_data(cluster[0])
        # Only the killed node leaves a WAL.
        cluster[1].kill()
        cluster[0].stop()
        level = stored_level(cluster[0].data)
        # Opening the log rewrites its newest segment, but the state stays as it is.
        recover(cluster[0], "--dry-run")
        self.assertEqual(stored_level(cluster[0].data), level)
        sums = [checksums(node) for node in cluster]
        for node in cluster:
            node.programs = PROGRAMS
            node.start(wait=False)
        for node in cluster:
            self.assertNotEqual(node.process.wait(DEADLINE), 0)
            self.assertRegex(node.log, rf"(?s)nothing was changed.*to {LATEST_RELEASE} first.*cluster recover")
        self.assertEqual([checksums(node) for node in cluster], sums)
        for node in cluster:
            node.programs = released(version)
            node.start(wait=False)
        self.assert_kept(cluster.settled()[0], before)

    def test_a_member_of_0_1_0_exits_without_a_change(self):
        self.member_exits_unchanged("0.1.0")

    def test_a_member_of_0_4_0_exits_without_a_change(self):
        self.member_exits_unchanged("0.4.0")

    def test_an_old_cluster_upgrade_fails_in_its_test_and_names_both_paths(self):
        for version, count, path in [("0.3.0", 2, "cluster recover"), ("0.4.0", 1, "on this single node by hand")]:
            with self.subTest(version):
                cluster = self.cluster(count, programs=self.installed_release(version))
                program, level = sha256(cluster[0].programs / "hivemindd"), stored_level(cluster[0].data)
                self.assert_fails(cluster[0], [self.package()], 8, f"to {LATEST_RELEASE} first.*{path}")
                self.assert_clean(cluster)
                for node in cluster:
                    self.assertNotIn("restarting for an upgrade", node.log)
                    self.assertEqual((sha256(node.programs / "hivemindd"), stored_level(node.data)), (program, level))
                    self.assertFalse((node.data / COPY).exists())

    def test_a_new_node_cannot_join_an_old_cluster(self):
        new = self.node()
        sums = sha256(new.data / "node.json")
        for version in ("0.1.0", "0.2.0", "0.3.0", "0.4.0"):
            with self.subTest(version):
                cluster = self.old_cluster(version, 1)
                token = cluster[0].api("POST", "/v1/cluster/tokens", {})["token"]
                done = new.cli("cluster", "join", token, *cluster.address_flags(new), code=7)
                self.assertIn("cannot join a cluster below feature level", done.stdout + done.stderr)
                self.assertEqual(len(cluster[0].api("GET", "/v1/nodes")["items"]), 1)
                self.assertEqual(sha256(new.data / "node.json"), sums)

    def test_this_cli_only_reads_and_backs_up_an_old_node_until_it_is_upgraded(self):
        node = self.node("--min-healthy", "100ms", programs=released("0.4.0"))
        node.cli("deploy", "web", "--image", "web:1", "--volume", "data:/data")
        cli = functools.partial(node.run, PROGRAMS / "hivemind")
        for line in ("app scale web 0", "app rm web --yes", "secret set a --file /etc/hostname", "volume create b"):
            self.assertRegex(cli(*line.split(), code=7).stderr, "`node1` runs 0.4.0.*\nhint: .*cluster upgrade")
        for line in ("ps web", "why web", "cluster backup export state", "cluster backup snapshot create"):
            cli(*line.split())
        node.stop()
        start_upgraded([node])
        cli("app", "scale", "web", "0")


class Grants(MigrationTest):
    def test_work_that_0_3_0_stored_without_a_grant_is_reported(self):
        cluster = self.old_cluster("0.3.0", 2)
        node, job = cluster[0], {"service": {"name": "report", "image": "example/web:1"}}
        node.api("PUT", "/v1/crons/report", {"schedule": "@yearly", "spec": job})
        upgrade_directly(cluster.nodes)
        self.assertIn("auth grant take schedule/report", " ".join(node.cli("doctor", code=None).stdout.split()))
