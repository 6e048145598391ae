# SPDX-License-Identifier: Apache-2.0
"""Standby copies of volumes with manual failover. slow_standby.py has the leases and the other faults."""

import mmap
import os
import time

from nodes import NodeTest, eventually, run
from standbys import beats, check_stores, cut_power, deploy, describe, files, old_copy, sync, wait_lost

MIB = 1 << 20


def fill(root, outside):
    (root / "dir/empty").mkdir(parents=True)
    (root / "large").write_bytes(os.urandom(4 * MIB))
    for name in ("dir/owned", "gone", "line\nbreak", os.fsdecode(b"\xff\xfe")):
        (root / name).write_text("text")
    os.chown(root / "dir/owned", 1234, 5678)
    os.chmod(root / "dir/owned", 0o4750)
    os.setxattr(root / "dir/owned", "user.note", b"\0\1")
    run("setfacl", "-d", "-m", "u:99:r", root / "dir")
    os.link(root / "dir/owned", root / "link")
    os.mkfifo(root / "pipe")
    for name in ("outside", "later-a-directory"):
        (root / name).symlink_to(outside)
    with (root / "sparse").open("wb") as file:
        file.seek(32 * MIB)
        file.write(b"end")
    os.chown(root, 70, 70)


class Standby(NodeTest):
    def test_sqlite_and_redis_come_back_from_the_same_instant(self):
        cluster = self.real_cluster(2)
        spare, home = cluster.nodes
        deploy(cluster, home)
        spare.cli("volume", "standby", "sql", "--every", "1m", "--no-wait")
        self.assertEqual(sync(spare)["group"], ["redis", "sql"])
        written = beats(home)
        sync(spare)
        cut_power(home)
        wait_lost(spare)
        why = str(spare.json("why", "app", "shop", code=None))
        self.assertIn("failover is manual", why)
        self.assertIn("hivemind volume failover sql", why)
        spare.cli("volume", "failover", "sql", "--yes")
        check_stores(spare, written)
        self.assertIn(f"because node `{home.name}` was lost", str(spare.json("why", "app", "shop", code=None)))

    def test_only_changes_are_sent_and_a_returning_node_keeps_its_newer_data(self):
        spare, home = self.cluster(2).nodes
        home.cli("volume", "create", "sql")
        root, outside = files(home), home.directory / "outside"
        outside.mkdir()
        fill(root, outside)
        spare.cli("volume", "standby", "sql", "--node", home.name, code=7)
        with (root / "large").open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
            memory[:5] = b"first"
            # The copy relies on a file's ctime once that is a second old.
            time.sleep(1.2)
            spare.cli("volume", "standby", "sql", "--every", "1h", "--no-wait")
            sync(spare)
            self.assertEqual(sync(spare)["last_sync"]["method"], "unchanged")
            memory[:5] = b"again"
            self.assertIn(sync(spare)["last_sync"]["sent_bytes"], range(5, MIB // 16))
        (root / "large").rename(root / "dir/renamed")
        (root / "gone").unlink()
        (root / "later-a-directory").unlink()
        (root / "later-a-directory/inner").mkdir(parents=True)
        self.assertLess(sync(spare)["last_sync"]["sent_bytes"], 4096)
        self.assertRegex(spare.cli("volume", "ls").stdout, r"node1, \w+ old")
        self.assertRegex(spare.api("GET", "/metrics"), r'standby_age_seconds{namespace="default",volume="sql"} \d')
        copied = describe(root)
        (root / "newer").write_text("after the copy")
        home.kill()
        wait_lost(spare)
        self.assertIn("failover is manual", str(spare.json("why", "volume", "sql")))
        self.assertIn("only disconnected", spare.cli("volume", "failover", "sql", "--dry-run").stderr)
        self.assertIn("only copy", spare.cli("volume", "standby", "sql", "--off", code=7).stderr)
        spare.cli("volume", "failover", "sql", "--yes")
        self.assertEqual(describe(files(spare)), copied)
        self.assertLess((files(spare) / "sparse").stat().st_blocks * 512, MIB)
        self.assertEqual(list(outside.iterdir()), [])

        home.start()
        self.assertEqual((files(home, old_copy(home)) / "newer").read_text(), "after the copy")
        self.assertEqual(sync(spare)["status"]["node"], home.name)
        spare.cli("volume", "rename", "sql", "notes")
        self.assertEqual(sync(spare, "notes")["last_sync"]["method"], "unchanged")
        spare.cli("volume", "delete", "notes", "--yes")
        eventually(lambda: not os.listdir(home.data / "volumes/.standby/copies"), "the removal of the copy")

    def test_bad_input_and_a_dry_run_change_nothing(self):
        node = self.node()
        node.cli("volume", "create", "sql")
        for flags, code in [("--every 0s", 2), ("--failover soon", 2), ("--off --now", 2), ("--node moon", 6), ("", 6)]:
            node.cli("volume", "standby", "sql", *flags.split(), code=code)
        node.cli("volume", "standby", "none", "--every", "1m", code=6)
        tried = node.cli("volume", "standby", "sql", "--every", "1m", "--dry-run")
        self.assertEqual(tried.stdout, "would create volume-standby `sql`\n")
        self.assertEqual(node.api("GET", "/v1/standbys")["items"], [])
        self.assertIn("no other node", node.cli("volume", "standby", "sql", "--every", "1m").stdout)
        self.assertEqual(node.http("POST", "/v1/volumes/sql/failover")[0], 409)
        node.cli("volume", "standby", "sql", "--off")
        self.assertNotIn("standby", node.json("volume", "info", "sql"))
