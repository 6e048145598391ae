# SPDX-License-Identifier: Apache-2.0
"""The life of a cluster's backups: later volumes, expiry, teams, damage, a takeover, and bad targets."""

import json
import shutil

from databases import bucket_server
from disasters import FILES_IMAGE, KEYS, Objects, endpoint, import_files_image, recovery_code, volume_path
from nodes import NodeTest, eventually
from projects import RARELY

from volumes.test_cluster_backup import snapshots, statuses, volumes_password

LONG = 300


def alerts(node):
    listed = json.loads(node.cli("alert", "ls", "-o", "json", code=None).stdout)["items"]
    return {alert["rule"] for alert in listed if alert["kind"] == "cluster"}


def files(directory):
    return {path: path.stat().st_mtime_ns for path in directory.rglob("*") if path.is_file()}


class Directory(NodeTest):
    """The steps share their nodes, and each needs the one before. The commands run on the node that does not lead."""

    def test_the_backups_follow_the_cluster(self):
        self.nodes = self.real_cluster(2, "--min-healthy", "0s")
        self.one, self.code = self.nodes.followers()[0], recovery_code(self.nodes)
        self.target = self.one.directory / "target"
        self.one.cli("cluster", "backup", "--to", self.target, "--schedule", RARELY, "--keep", "1", "--now")
        self.protect_later_data()
        self.expire()
        self.limit_a_team()
        self.repair_missing_files()
        self.stop_after_a_takeover()
        self.one.cli("cluster", "backup", "--schedule", "off")
        eventually(lambda: not self.backups("v0")["schedules"], "the end of the rules")
        self.assertTrue(self.backups("v0", "&look=true")["files"])

    def backups(self, volume, query=""):
        return self.one.api("GET", f"/v1/volumes/{volume}/backups?namespace=team{query}")

    def back_up(self, *flags, code=0):
        return self.one.cli("cluster", "backup", *flags, code=code, timeout=LONG)

    def protect_later_data(self):
        import_files_image(self.one)
        for app, numbers in (("a", range(3)), ("b", range(3, 6))):
            mounts = [word for number in numbers for word in ("--volume", f"v{number}:/v{number}")]
            self.one.cli("deploy", app, "--namespace", "team", "--image", FILES_IMAGE, *mounts)

        def is_protected():
            view = self.one.json("cluster", "backup", "ls")
            done = {piece["name"] for piece in view["pieces"] if piece["status"] == "done"}
            return done >= {FILES_IMAGE, *(f"team/v{number}" for number in range(6))} and view

        kinds = {backup["kind"] for backup in eventually(is_protected, "the first backups", within=LONG)["backups"]}
        self.assertEqual(kinds, {"manual", "change"})

    def expire(self):
        (volume_path(self.nodes, "v0", "team") / "note").write_text("the only copy")
        self.back_up()
        self.back_up()
        password = volumes_password(self.target, self.code, "team")
        eventually(lambda: len(snapshots(self.target / "volumes/team", password)) == 6, "the expiry", within=LONG)
        eventually(lambda: len(self.backups("v0")["files"]) == 1, "the shorter list", within=LONG)
        self.assertEqual(sum(name.startswith("image-") for name in snapshots(self.target / "cluster", self.code)), 1)
        self.one.cli("cluster", "backup", "exclude", "v5", "--namespace", "team")
        self.assertEqual(statuses(json.loads(self.back_up("-o", "json").stdout))["volume", "team/v5"], "skipped")

    def limit_a_team(self):
        def team(namespace):
            made = self.one.json("auth", "token", "create", "--role", "operator", "--namespace", namespace)
            env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"{self.one.address}:{self.one.api_port}"}
            env |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}
            env["HIVEMIND_NAMESPACE"] = namespace
            return lambda *words, code=0: self.one.cli(*words, env=env, code=code, timeout=LONG)

        own, other = team("team"), team("other")
        path = self.backups("v0")["files"][0]["path"]
        for done in (
            own("cluster", "backup", "ls", code=None),
            own("volume", "backup", "v0", "--schedule", "off", "--to", path.rsplit("/", 1)[0], code=None),
            other("volume", "restore", "v0", "--from", path, "--yes", code=None),
        ):
            self.assertNotEqual(done.returncode, 0, done.args)
        note = volume_path(self.nodes, "v0", "team") / "note"
        for source in ("latest", path):
            note.unlink()
            own("volume", "restore", "v0", "--from", source, "--stop", "--yes")
            self.assertEqual(note.read_text(), "the only copy")

    def repair_missing_files(self):
        self.back_up("--test")
        largest = max(files(self.target / "cluster/data"), key=lambda path: path.stat().st_size)
        largest.unlink()
        self.assertIn(FILES_IMAGE, self.back_up("--test", code=1).stderr)
        eventually(lambda: "backup_test_failed" in alerts(self.one), "the alert")
        self.back_up()
        self.back_up("--test")
        eventually(lambda: not alerts(self.one), "the end of the alert")

    def stop_after_a_takeover(self):
        owner = self.target / "owner.json"
        owner.write_text(json.dumps(json.loads(owner.read_text()) | {"cluster": "successor"}))
        eventually(lambda: "backup_failed" in alerts(self.one), "the alert", within=LONG)
        before = files(self.target / "volumes/team/snapshots")
        self.assertIn("--take-over", self.back_up(code=7).stderr)
        place = f"restic:{self.target}/volumes/team"
        done = self.one.cli("volume", "backup", "v0", "--namespace", "team", "--to", place, code=None)
        self.assertIn("successor", done.stderr)
        self.assertEqual(files(self.target / "volumes/team/snapshots").keys() - before.keys(), set())
        self.back_up("--take-over")
        eventually(lambda: not alerts(self.one), "the end of the alert")


class Bucket(NodeTest):
    def test_a_bad_target_or_a_kill_changes_nothing(self):
        network = self.network()
        node = network.node("--min-healthy", "0s").start()
        server = self.enterContext(bucket_server(network))
        import_files_image(node)
        node.cli("deploy", "web", "--image", FILES_IMAGE, "--volume", "data:/data")
        node.cli("secret", "set", "keys", stdin=KEYS)
        node.cli("secret", "set", "wrong", stdin="test\nguess\n")
        backup = ["cluster", "backup", "--to", "s3://backups/prod", "--endpoint"]
        for flags, words in (
            ([endpoint(server), "--credentials", "wrong"], "secret `wrong`"),
            ([endpoint(server), "--credentials", "absent"], "no secret `absent`"),
            ([endpoint(server)], "no credentials"),
            ([f"http://{server.address}:1", "--credentials", "keys"], server.address),
        ):
            done = node.cli(*backup, *flags, code=None, timeout=LONG)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(words, done.stderr)
            node.cli("cluster", "backup", "ls", code=6)
        self.assertEqual([name for name in Objects(server).list() if name.startswith("prod/")], [])

        command = [*backup, endpoint(server), "--credentials", "keys"]
        node.cli(*command, "--no-wait", timeout=LONG)
        node.kill()
        node.start()
        self.assertEqual(set(statuses(node.json(*command, timeout=LONG)).values()), {"done"})
        # The cluster has its own copy of the keys.
        node.cli("secret", "rm", "keys", "--yes")
        self.assertEqual(set(statuses(node.json("cluster", "backup", "--test", timeout=LONG)).values()), {"done"})

        # A directory whose share is gone is not created again.
        share = node.directory / "share"
        node.cli("cluster", "backup", "--to", share, timeout=LONG)
        shutil.rmtree(share)
        self.assertNotEqual(node.cli("cluster", "backup", code=None).returncode, 0)
        self.assertFalse(share.exists())
