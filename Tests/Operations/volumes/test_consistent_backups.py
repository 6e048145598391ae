# SPDX-License-Identifier: Apache-2.0
"""Backups of running apps, and their test restores. slow_consistent_backups.py has the real servers and the faults."""

import json
import mmap
import os
import subprocess
import tarfile
import time
from pathlib import Path

from nodes import Network, NodeTest, eventually, image_archive, needs, run
from projects import RARELY
from standbys import describe, files

from volumes.test_standby import fill

# At any instant, the sizes of the three files differ by at most one.
WRITER = "while :; do echo >>/data/a; echo >>/more/z; echo >>/data/z; sleep 0.01; done"
# Each round creates, rewrites, renames and deletes files. At any instant, 20 or 21 numbers in a row have a file.
CHURN = """cd /data; for n in $(seq 20); do echo $n >n$n; done; head -c 8000000 /dev/urandom >a; n=20
while :; do n=$((n + 1)); echo $n >new; mv new n$n; echo $n >>n$((n - 10)); rm n$((n - 20)); sleep 0.01; done"""
RESTIC = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hivemind/restic")


def start_cli(node, *words):
    command = [*node.enter, node.programs / "hivemind", *words]
    return subprocess.Popen(command, env=node.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)


def scratch(node):
    return list((node.data / "volumes").glob("hivemind-scratch/*"))


class ConsistentBackups(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Network())
        cls.home = cls.net.node("--min-healthy", "100ms").start()
        cls.home.cli("image", "import", image_archive())

    def up(self, name, script, volumes):
        service = {"image": "hivemind/hello:1.0", "entrypoint": ["sh", "-c", script], "stop_signal": "SIGKILL"}
        service["volumes"] = [f"{volume}:/{volume}" for volume in volumes]
        path = self.home.directory / f"{name}.yaml"
        path.write_text(json.dumps({"name": name, "services": {"db": service}, "volumes": volumes}))
        self.addCleanup(self.home.discard, "rm", name, "--yes")
        self.home.cli("up", "--file", path)

    def backups(self, volume):
        return self.home.api("GET", f"/v1/volumes/{volume}/backups")

    def test_a_volume_that_cannot_be_measured_is_shown_backed_up_and_restored(self):
        node = self.home
        self.addCleanup(node.discard, "volume", "rm", "deep", "--yes")
        node.cli("volume", "create", "deep")
        root = files(node, "deep")
        # Too many levels stop a measurement just as too many files do, and are quicker to create.
        (folder := root.joinpath(*"d" * 210)).mkdir(parents=True)
        (folder / "file").write_text("saved")
        view = node.api("GET", "/v1/volumes/deep")
        self.assertEqual((view["path"], view["used_bytes"]), (str(root), None))
        self.assertIn("deep", node.cli("volume", "ls", "--size").stdout)
        node.cli("volume", "backup", "deep", "deep.tar")
        (folder / "file").write_text("changed")
        self.assertIn("--yes", node.cli("volume", "restore", "deep", "deep.tar", code=2).stderr)
        node.cli("volume", "restore", "deep", "deep.tar", "--yes")
        self.assertEqual((folder / "file").read_text(), "saved")
        node.cli("volume", "rm", "deep", "--yes")
        eventually(lambda: not root.exists(), "the removal of the files")

    def test_a_snapshot_has_all_metadata_and_the_writes_to_mapped_files(self):
        node = self.home
        self.up("idle", "sleep 1000", {"data": {}})
        root = files(node, "idle-data")
        fill(root, node.directory)
        with (root / "large").open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
            memory[:5] = b"first"
            # The copy relies on a file's ctime once that is a second old.
            time.sleep(1.2)
            memory[:5] = b"again"
            node.cli("volume", "backup", "idle-data", "idle.tar")
        node.cli("volume", "restore", "idle-copy", "idle.tar", "--yes")
        self.assertEqual(describe(files(node, "idle-copy")), describe(root))
        plain = node.cli("volume", "backup", "idle-data", "plain.tar", "--no-freeze")
        self.assertIn("may be inconsistent", plain.stderr)

    def test_files_that_come_and_go_during_a_slow_copy_are_from_one_instant(self):
        node = self.home
        self.up("churn", CHURN.replace("$", "$$"), {"data": {}})
        root = files(node, "churn-data")

        def newest():
            return max((int(path.name[1:]) for path in root.glob("n[0-9]*")), default=0)

        def check(folder):
            numbers = sorted(int(path.name[1:]) for path in folder.glob("n[0-9]*"))
            self.assertIn(numbers, [list(range(numbers[-1] - count, numbers[-1] + 1)) for count in (19, 20)])
            for number in numbers[-9:]:
                self.assertEqual((folder / f"n{number}").read_text(), f"{number}\n")

        eventually(lambda: newest() > 40, "the first rounds")
        with start_cli(node, "volume", "backup", "churn-data", "-") as backup:
            start, goal = backup.stdout.read(1), newest() + 30
            eventually(lambda: newest() > goal, "the replacement of all small files")
            (node.directory / "churn.tar").write_bytes(start + backup.stdout.read())
        self.assertEqual(backup.returncode, 0)
        node.cli("volume", "restore", "churn-restored", "churn.tar", "--yes")
        check(files(node, "churn-restored"))
        node.cli("volume", "clone", "churn-data", "churn-clone")
        check(files(node, "churn-clone"))

    def test_the_app_of_a_killed_client_starts_again(self):
        node = self.home
        self.up("halt", "head -c 50000000 /dev/urandom >/data/large; touch /data/done; sleep 1000", {"data": {}})
        eventually((files(node, "halt-data") / "done").exists, "the file")
        with start_cli(node, "volume", "backup", "halt-data", "-", "--stop") as backup:
            backup.stdout.read(1)
            self.assertNotEqual(node.cli("exec", "halt", "--", "true", code=None).returncode, 0)
            backup.kill()
        eventually(lambda: node.cli("exec", "halt", "--", "true"), "the app")

    def test_restic_gets_the_files_and_reads_only_what_has_changed(self):
        needs(RESTIC, "restic")
        node, repository = self.home, self.home.directory / "restic"
        self.up("still", "sleep 1000", {"data": {}})
        root = files(node, "still-data")
        fill(root, node.directory)
        with (root / "gaps").open("wb") as file:
            for offset in range(0, 4 << 20, 1 << 18):
                os.pwrite(file.fileno(), os.urandom(4096), offset)
        # Restic may rely on a file's ctime once that is a second old.
        time.sleep(1.2)
        node.cli("secret", "set", "word", stdin="sesame")
        backup = ["volume", "backup", "still-data", "--to", f"restic:{repository}", "--credentials", "word", "--init"]
        node.cli(*backup)
        (root / "gone").write_text("else")
        path = node.json(*backup)["file"]["path"]

        def restic(*words):
            return run("env", "RESTIC_PASSWORD=sesame", RESTIC, "--no-cache", "-r", repository, *words).stdout

        summary = json.loads(restic("snapshots", "--json"))[-1]["summary"]
        self.assertEqual((summary["files_new"], summary["files_changed"]), (0, 1))
        self.assertEqual(restic("dump", "--host", "default.still-data", "latest", "/data/gone"), "else")
        node.cli("volume", "restore", "still-copy", "--from", path, "--credentials", "word")
        copy = files(node, "still-copy")
        self.assertEqual(describe(copy), describe(root))
        for name in ("sparse", "gaps"):
            self.assertLess((copy / name).stat().st_blocks * 512, 200_000, name)

        for pack in (repository / "data").rglob("*"):
            if pack.is_file() and pack.stat().st_size > 1 << 20:
                pack.write_bytes(bytes(pack.stat().st_size))
        node.cli("volume", "restore", "still-copy", "--from", path, "--credentials", "word", "--yes", code=7)
        self.assertEqual(describe(copy), describe(root))

    def test_volumes_of_one_task_are_from_one_instant_and_a_missing_backup_raises_an_alert(self):
        node, target = self.home, self.home.directory / "backups"
        target.mkdir()
        declared = {"schedule": RARELY, "to": str(target), "test_schedule": RARELY, "freeze": True}
        self.up("shop", WRITER, {"data": {}, "more": {"x-hivemind": {"backup": declared}}})
        eventually(lambda: self.backups("shop-more")["rule"]["test_schedule"], "the declared schedule")
        fill(files(node, "shop-data"), node.directory)
        schedule = ["volume", "backup", "shop-data", "--schedule", RARELY, "--to", target]
        node.cli(*schedule, "--test-schedule", "often", code=2)
        node.cli(*schedule, "--now")

        sizes = []
        for volume in ("shop-data", "shop-more"):
            (made,) = eventually(lambda volume=volume: self.backups(volume)["files"], f"the backup of {volume}")
            self.assertTrue(made["is_consistent"])
            with tarfile.open(made["path"]) as archive:
                sizes += [member.size for member in archive if Path(member.name).name in ("a", "z")]
        self.assertTrue(len(sizes) == 3 and max(sizes) - min(sizes) <= 1, sizes)
        proof = eventually(lambda: self.backups("shop-more")["schedules"][0].get("test"), "the first test")
        self.assertEqual((proof["is_compared"], proof.get("reason")), (True, None))
        self.assertIn("all contents verified", node.cli("volume", "backup", "ls", "shop-more").stdout)

        Path(self.backups("shop-data")["files"][0]["path"]).unlink()
        node.cli(*schedule, "--test-schedule", "@weekly")

        def alerts():
            return [alert for alert in node.api("GET", "/v1/alerts")["items"] if alert["rule"] == "backup_test_failed"]

        (alert,) = eventually(alerts, "the alert")
        self.assertRegex(alert["message"], "shop-data.* missing from the target")
        self.assertEqual(list((node.data / "volumes").glob("hivemind-scratch/*")), [])
