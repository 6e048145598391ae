# SPDX-License-Identifier: Apache-2.0
"""Automatic failover of volumes, and faults. ROUNDS sets the number of failovers, of about 40 seconds each."""

import json
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from nodes import PROGRAMS, NodeTest, eventually, run
from standbys import (
    beats,
    check_stores,
    connect,
    cut_power,
    deploy,
    describe,
    files,
    inside,
    old_copy,
    restart_ten_minutes_ahead,
    resume,
    standby,
    sync,
    wait_lost,
    wait_writing,
)

# isort: split
from browser import Browser

MIB = 1 << 20
LEASE = 15


def app_pid(node):
    return next(task["pid"] for task in node.api("GET", "/v1/tasks")["items"] if task["state"] == "running")


def is_frozen(pid):
    groups = dict(line.split(":", 2)[1:] for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines())
    if "freezer" in groups:
        return "FROZEN" in Path(f"/sys/fs/cgroup/freezer{groups['freezer']}/freezer.state").read_text()
    return "frozen 1" in Path(f"/sys/fs/cgroup{groups['']}/cgroup.events").read_text()


class Failover(NodeTest):
    def test_the_app_fails_over_and_never_writes_on_two_nodes(self):
        cluster = self.real_cluster(3)
        home, spare, _ = cluster.nodes
        deploy(cluster, home)
        home.cli("volume", "standby", "sql", "--every", "2s", "--failover", "auto", "--node", spare.name)
        for number in range(int(os.environ.get("ROUNDS", "3"))):
            self.fail_over(cluster, home, spare, ["partition", "daemon", "power"][number % 3])
            home, spare = spare, home

    def fail_over(self, cluster, home, spare, fault):
        written, pid = beats(home), app_pid(home)
        self.assertEqual(sync(spare)["status"]["node"], spare.name)
        start = time.monotonic()
        {"partition": lambda: connect(cluster, home, False), "daemon": home.kill, "power": lambda: cut_power(home)}[
            fault
        ]()
        eventually(lambda: standby(spare)["source"] == spare.name, "the failover")
        print(f"{fault}: failed over after {time.monotonic() - start:.1f} s")
        last = beats(home)
        self.assertTrue(fault == "power" or is_frozen(pid))
        check_stores(spare, written)
        resume(spare)
        self.assertEqual(beats(home), last)
        if fault == "partition":
            self.assertIn("split brain", str(home.api("GET", "/v1/volumes")))
            connect(cluster, home, True)
        else:
            home.start()
        cluster.wait_healthy()
        eventually(lambda: not Path(f"/proc/{pid}/cwd").exists(), "the end of the old container")
        self.assertGreaterEqual(beats(home, old_copy(home)), last)

    def test_a_manual_failover_keeps_the_writes_of_a_disconnected_node(self):
        cluster = self.real_cluster(3)
        home, spare = cluster.leader(), cluster.followers()[0]
        deploy(cluster, home)
        written = beats(home)
        spare.cli("volume", "standby", "sql", "--every", "1h", "--node", spare.name)
        connect(cluster, home, False)
        self.assertIn("only disconnected", spare.cli("volume", "failover", "sql", "--yes").stderr)
        check_stores(spare, written)
        self.assertIn(f"shut `{home.name}` down", str(spare.json("why", "shop")))
        wait_writing(home)
        last = beats(home)
        connect(cluster, home, True)
        old = old_copy(home)
        rows = run("sqlite3", files(home, old) / "db", "SELECT count(*) FROM t").stdout
        self.assertGreaterEqual(int(rows), max(last, beats(home, old)))
        eventually(lambda: f"old copy, volume `{old}`" in str(spare.json("why", "shop")), "the name of the old copy")

    def test_a_manual_failover_works_before_the_node_is_marked_as_down(self):
        spare, home = self.cluster(2).nodes
        home.cli("volume", "create", "sql")
        (files(home) / "file").write_text("one")
        spare.cli("volume", "standby", "sql", "--every", "1h")
        home.kill()
        spare.cli("volume", "failover", "sql", "--yes")
        self.assertEqual((files(spare) / "file").read_text(), "one")

    def test_a_restart_or_two_failures_do_not_kill_the_app(self):
        cluster = self.real_cluster(3)
        home, spare, third = cluster.nodes
        deploy(cluster, home)
        home.cli("volume", "standby", "sql", "--every", "2s", "--failover", "auto", "--node", spare.name)
        pid = app_pid(home)
        home.restart()
        spare.kill()
        time.sleep(LEASE + 3)
        wait_writing(home)
        eventually(lambda: "standby node `node2` is down" in str(home.api("GET", "/v1/alerts")), "the alert")
        third.kill()
        eventually(lambda: is_frozen(pid), "the suspension")
        spare.start()
        wait_writing(home)
        self.assertEqual((app_pid(home), standby(home)["source"]), (pid, home.name))

    def test_the_standby_grants_leases_without_a_quorum(self):
        cluster = self.cluster(1)
        home, spare = (cluster.join(cluster.new_node().start(), "--role", "observer") for _ in range(2))
        home.cli("volume", "create", "sql")
        home.cli("volume", "standby", "sql", "--failover", "auto", "--node", spare.name)
        cluster[0].kill()
        time.sleep(LEASE + 3)
        self.assertNotIn("split brain", str(home.api("GET", "/v1/volumes")))
        spare.kill()
        eventually(lambda: "split brain" in str(home.api("GET", "/v1/volumes")), "the end of the lease")

    def test_a_freeze_disturbs_no_command_and_outlives_no_daemon(self):
        cluster = self.real_cluster(2)
        spare, home = cluster.nodes
        deploy(cluster, home)
        # A large file that keeps changing makes the freeze long enough to hit.
        with (files(home) / "beats").open("ab") as file:
            file.write(os.urandom(MIB) * 64)
        spare.cli("volume", "standby", "sql", "--every", "1s")
        pid = app_pid(home)
        for _ in range(20):
            home.cli("exec", "shop", "--", "true")
        home.cli("pause", "shop")
        (files(home) / "change").touch()
        sync(spare)
        self.assertTrue(is_frozen(pid))
        home.cli("unpause", "shop")
        inside(home, "true")
        for number in (signal.SIGSTOP, signal.SIGKILL):
            end = time.monotonic() + 120
            while True:
                self.assertLess(time.monotonic(), end)
                if is_frozen(pid):
                    home.process.send_signal(signal.SIGSTOP)
                    time.sleep(0.1)
                    if is_frozen(pid):
                        break
                    home.process.send_signal(signal.SIGCONT)
                time.sleep(0.005)
            home.process.send_signal(number)
            wait_writing(home)
            home.process.send_signal(signal.SIGCONT)


class Faults(NodeTest):
    def mount(self, node, *options):
        (node.data / "volumes").mkdir(exist_ok=True)
        run("mount", *options, node.data / "volumes")
        self.addCleanup(run, "umount", "--lazy", node.data / "volumes")

    def check_failover(self, home, spare, expected):
        home.kill()
        wait_lost(spare)
        spare.cli("volume", "failover", "sql", "--yes")
        self.assertEqual(describe(files(spare)), expected)

    def test_a_full_disk_keeps_the_last_copy_and_raises_an_alert(self):
        spare, home = self.cluster(2).nodes
        self.mount(spare, "-t", "tmpfs", "-o", "size=16m", "tmpfs")
        home.cli("volume", "create", "sql")
        (files(home) / "file").write_bytes(os.urandom(4 * MIB))
        spare.cli("volume", "standby", "sql", "--every", "1h")
        copied = describe(files(home))
        (files(home) / "file").write_bytes(os.urandom(20 * MIB))
        self.assertIn("disk is full", spare.cli("volume", "standby", "sql", "--every", "1s", "--now", code=1).stderr)
        self.assertIn("disk is full", str(spare.json("why", "node", spare.name, code=None)))
        eventually(lambda: "standby_stale" in str(spare.api("GET", "/v1/alerts")), "the alert")
        self.check_failover(home, spare, copied)

    def standby_on_a_small_data_disk(self):
        cluster = self.cluster(2)
        home, spare = cluster[1], cluster.new_node()
        spare.data.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=600m,mode=700", "tmpfs", spare.data)
        self.addCleanup(run, "umount", "--lazy", spare.data)
        cluster.join(spare.start())
        cluster.wait_healthy()
        home.cli("volume", "create", "sql")
        (files(home) / "file").write_text("one")
        home.cli("volume", "standby", "sql", "--every", "1h", "--node", spare.name)
        return home, spare

    def test_a_standby_that_accepts_only_deletions_reports_its_disk_and_takes_over(self):
        home, spare = self.standby_on_a_small_data_disk()
        copied = describe(files(home))
        run("fallocate", "-l", shutil.disk_usage(spare.data).free - 30 * MIB, spare.data / "filler")
        eventually(lambda: "only deletions" in spare.log, "the shortage")
        (files(home) / "file").write_text("two")
        self.assertIn("disk is full", home.cli("volume", "standby", "sql", "--now", code=1, timeout=30).stderr)
        self.assertIn("disk is full", str(home.json("why", "volume", "sql")))
        self.check_failover(home, spare, copied)

    def test_why_names_a_standby_disk_without_a_free_byte(self):
        home, spare = self.standby_on_a_small_data_disk()
        home.cli("volume", "standby", "sql", "--every", "1s")
        run("dd", "if=/dev/zero", f"of={spare.data}/filler", "bs=1M", code=1)
        (files(home) / "file").write_text("two")
        eventually(lambda: "full" in str(home.json("why", "volume", "sql")), "the cause", within=60)
        waiting = home.run("timeout", "5", PROGRAMS / "hivemind", "volume", "standby", "sql", "--now", code=None)
        self.assertIn("full", waiting.stderr)
        (spare.data / "filler").unlink()
        sync(home)
        self.check_failover(home, spare, describe(files(home)))

    def test_xfs_clones_files_during_the_freeze(self):
        spare, home = self.cluster(2).nodes
        run("truncate", "--size", "400M", disk := home.directory / "disk")
        run("mkfs.xfs", "-q", disk)
        self.mount(home, "-o", "loop", disk)
        home.cli("volume", "create", "sql")
        spare.cli("volume", "standby", "sql", "--every", "1h")

        def change():
            (files(home) / "file").write_bytes(os.urandom(2 * MIB))
            return sync(spare)["last_sync"]["method"] == "reflink"

        eventually(change, "a copy by reflink")
        self.check_failover(home, spare, describe(files(home)))

    def test_a_wrong_clock_changes_no_age_and_a_drain_moves_the_copy(self):
        cluster = self.cluster(3)
        home, spare, third = cluster.nodes
        restart_ten_minutes_ahead(spare)
        cluster.wait_healthy()
        home.cli("volume", "create", "sql")
        (files(home) / "file").write_text("one")
        self.assertEqual(home.json("volume", "standby", "sql", "--every", "1h")["target"], spare.name)
        time.sleep(2)
        for node in cluster.nodes:
            self.assertIn(node.api("GET", "/v1/volumes/sql")["standby"]["age_seconds"], range(2, 60))
        home.cli("node", "drain", spare.name)
        eventually(lambda: standby(home)["status"]["node"] == third.name, "a copy on the third node")
        eventually(lambda: not os.listdir(spare.data / "volumes/.standby/copies"), "the removal of the first copy")

    def test_a_failover_from_a_running_node_loses_nothing(self):
        spare, home = self.real_cluster(2).nodes
        home.cli("volume", "create", "sql")
        spare.cli("volume", "standby", "sql", "--every", "1h")
        (files(home) / "newer").write_text("after the copy")
        spare.cli("volume", "failover", "sql", "--yes")
        self.assertEqual((files(spare) / "newer").read_text(), "after the copy")
        self.assertEqual(sync(spare)["status"]["node"], home.name)

    def test_a_node_that_lost_the_files_does_not_erase_the_copy(self):
        spare, home = self.real_cluster(2).nodes
        home.cli("volume", "create", "sql")
        (files(home) / "file").write_text("one")
        spare.cli("volume", "standby", "sql", "--every", "1h")
        copied = describe(files(home))
        shutil.rmtree(home.data / "volumes")
        self.assertIn(
            "its data is missing", eventually(lambda: spare.api("GET", "/v1/volumes/sql").get("lost"))["message"]
        )
        spare.cli("volume", "standby", "sql", "--now", code=None)
        spare.cli("volume", "failover", "sql", "--yes")
        self.assertEqual(describe(files(spare)), copied)


class Watchdog(NodeTest):
    def test_it_freezes_and_thaws_in_cgroup_v2_also_if_containers_use_v1(self):
        tree = run("findmnt", "--types", "cgroup2", "--noheadings", "--output", "TARGET").stdout.split()[0]
        root, task = Path(tree, f"hmt-standby-{os.getpid()}"), "abcdefgh1234"
        for group in (root, root / f"{task}.0"):
            group.mkdir()
            self.addCleanup(group.rmdir)
        app = self.enterContext(subprocess.Popen(["sleep", "300"]))
        self.addCleanup(app.kill)
        (group / "cgroup.procs").write_text(str(app.pid))
        reader, writer = os.pipe2(os.O_NONBLOCK)
        watchdog = self.enterContext(subprocess.Popen([PROGRAMS / "hivemindd", "--volume-watchdog"], stdin=reader))
        self.addCleanup(watchdog.kill)
        for leases, state in (([{"task": task, "until": 0}], "frozen 1"), ([], "frozen 0")):
            thaws = [{"container": group.name, "at": 0}]
            orders = {"daemon": os.getpid(), "roots": [str(root)], "leases": leases, "thaws": thaws}
            os.write(writer, json.dumps(orders).encode() + b"\0")
            eventually(lambda state=state: state in (group / "cgroup.events").read_text(), state, within=20)


class WebUI(NodeTest):
    def test_the_list_and_the_volume_show_the_age(self):
        home, _ = self.cluster(2).nodes
        home.cli("volume", "create", "sql")
        home.cli("volume", "standby", "sql", "--every", "1m")
        self.assertIn("volume-move", home.cli("volume", "failover", "sql", "--dry-run", "--yes").stdout)
        with Browser(home.directory) as page:
            page.open(home.json("ui", "--no-open")["url"])
            eventually(lambda: page.texts("nav a"), "the login", within=30)
            for place, text in (("volumes", r"node2, .* old"), ("volumes/default/sql", r"Failover\s*manual")):
                page.run(f"location.hash = '#/{place}'")
                eventually(lambda text=text: self.assertRegex(page.texts("body")[0], text) is None, text, within=30)
