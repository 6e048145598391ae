# SPDX-License-Identifier: Apache-2.0
"""The life of a cluster's backups: later volumes, expiry, teams, damage, a takeover, and bad targets."""

import hashlib
import hmac
import json
import shutil

from databases import bucket_server
from disasters import FILES_IMAGE, KEYS, Objects, endpoint, import_files_image, recovery_code, volume_path
from nodes import NodeTest, eventually, run
from projects import RARELY, Project

LONG = 300


def restic(repository, password, *words):
    return run("env", f"RESTIC_PASSWORD={password}", "restic", "--no-cache", "--no-lock", "-r", repository, *words)


def snapshots(repository, password):
    """The IDs by file name, oldest first."""
    listed = json.loads(restic(repository, password, "snapshots", "--json").stdout)

    def name(item):
        return next((tag[5:] for tag in item["tags"] if tag.startswith("name=")), item["paths"][0].lstrip("/"))

    return {name(item): item["id"] for item in sorted(listed, key=lambda item: item["time"])}


def volumes_password(target, code, namespace="default"):
    name, snapshot = [item for item in snapshots(target / "cluster", code).items() if "manifest" in item[0]][-1]
    key = json.loads(restic(target / "cluster", code, "dump", snapshot, name).stdout)["data_key"]
    return hmac.new(key.encode(), f"volumes/{namespace}".encode(), hashlib.sha256).hexdigest()


def statuses(view):
    return {(piece["kind"], piece["name"]): piece["status"] for piece in view["run"]["pieces"]}


def alerts(node):
    listed = json.loads(node.cli("alert", "ls", "-o", "json", code=None).stdout)["items"]
    return {alert["rule"] for alert in listed if alert["kind"] == "cluster"}


def files(directory):
    return {path: path.stat().st_mtime_ns for path in directory.rglob("*") if path.is_file()}


class Standalone(NodeTest):
    def test_everything_is_encrypted_and_restic_alone_reads_it(self):
        network = self.network()
        node = network.node("--min-healthy", "0s").start()
        target = node.directory / "target"
        import_files_image(node)
        shop = Project(node, "shop", FILES_IMAGE, volumes=["data:/data", "cache:/cache"])
        shop.file["volumes"]["cache"] = {"x-hivemind": {"cluster_backup": False}}
        shop.up()
        (volume_path([node], "shop-data") / "note").write_text("the only copy")

        view = node.json("cluster", "backup", "--to", target, "--schedule", RARELY, "--now")
        code = view["recovery_code"]
        expected = {("state", "cluster"): "done", ("image", FILES_IMAGE): "done"}
        expected |= {("volume", "shop-data"): "done", ("volume", "shop-cache"): "skipped"}
        self.assertEqual(statuses(view), expected)

        stored = b"".join(path.read_bytes() for path in target.rglob("*") if path.is_file())
        for word in ("the only copy", "shop-data", FILES_IMAGE, code):
            self.assertNotIn(word.encode(), stored)
        volumes, password = target / "volumes/default", volumes_password(target, code)
        (snapshot,) = snapshots(volumes, password).values()
        self.assertEqual(restic(volumes, password, "dump", snapshot, "/data/note").stdout, "the only copy")
        for repository in (volumes, target / "cluster"):
            self.assertEqual([json.loads(key.read_text())["N"] for key in (repository / "keys").iterdir()], [2])

        for flags in (["off"], ["off", "--forget"]):
            self.assertIn("exclude", node.cli("volume", "backup", "shop-data", "--schedule", *flags, code=7).stderr)
        shop.up()
        self.assertEqual(list(shop.backups()), [f"restic:{volumes}"])

        stranger = network.node(runtime="simulated").start()
        self.assertIn("another cluster", stranger.cli("cluster", "backup", "--to", target, code=7).stderr)
        self.assertNotIn(code, node.log)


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
        self.delete_old_data()
        self.stop_after_a_takeover()
        self.repair_missing_files()
        self.one.cli("cluster", "backup", "--schedule", "off")
        eventually(lambda: not self.backups("v0")["schedules"], "the end of the rules")
        self.assertTrue(self.backups("v0", "&look=true")["files"])
        place = self.backups("v0")["files"][0]["path"].rsplit("/", 1)[0]
        path = f"/v1/volumes/v0/backups?namespace=team&forget=true&to={place}"
        status, problem = self.one.http("DELETE", path, None, {"Hivemind-Limits": "role=operator; namespace=team"})
        self.assertEqual(status, 409, problem)

    def backups(self, volume, query=""):
        return self.one.api("GET", f"/v1/volumes/{volume}/backups?namespace=team{query}")

    def back_up(self, *flags, code=0):
        return self.one.cli("cluster", "backup", *flags, code=code, timeout=LONG)

    def protect_later_data(self):
        import_files_image(self.one)
        for app, numbers in (("a", (0, 1)), ("b", (2, 3))):
            mounts = [word for number in numbers for word in ("--volume", f"v{number}:/v{number}")]
            self.one.cli("deploy", app, "--namespace", "team", "--image", FILES_IMAGE, *mounts)

        def is_protected():
            view = self.one.json("cluster", "backup", "ls")
            done = {piece["name"] for piece in view["pieces"] if piece["status"] == "done"}
            return done >= {FILES_IMAGE, *(f"team/v{number}" for number in range(4))} and view

        kinds = {backup["kind"] for backup in eventually(is_protected, "the first backups", within=LONG)["backups"]}
        self.assertEqual(kinds, {"manual", "change"})

    def expire(self):
        (volume_path(self.nodes, "v0", "team") / "note").write_text("the only copy")
        self.back_up()
        self.back_up()
        password = volumes_password(self.target, self.code, "team")
        eventually(lambda: len(snapshots(self.target / "volumes/team", password)) == 4, "the expiry", within=LONG)
        eventually(lambda: len(self.backups("v0")["files"]) == 1, "the shorter list", within=LONG)
        self.assertEqual(sum(name.startswith("image-") for name in snapshots(self.target / "cluster", self.code)), 1)
        self.one.cli("cluster", "backup", "exclude", "v3", "--namespace", "team")
        self.assertEqual(statuses(json.loads(self.back_up("-o", "json").stdout))["volume", "team/v3"], "skipped")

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

    def delete_old_data(self):
        data = self.one.api("GET", "/v1/volumes/v2?namespace=team")["data_id"]
        delete = ["volume", "backup", "v2", "--namespace", "team", "--delete-data", data, "--yes"]
        self.one.cli(*delete, code=7)
        self.one.cli("rm", "b", "--namespace", "team", "--yes")
        self.one.cli("volume", "delete", "v2", "--namespace", "team", "--yes")
        repository = self.target / "volumes/team", volumes_password(self.target, self.code, "team")
        self.assertIn(data, "".join(snapshots(*repository)))
        self.one.cli(*delete, timeout=LONG)
        self.assertEqual({name.split(".")[1] for name in snapshots(*repository)}, {"v0", "v1", "v3"})
        self.one.cli(*delete, code=6)

    def repair_missing_files(self):
        self.back_up("--test")
        largest = max(files(self.target / "cluster/data"), key=lambda path: path.stat().st_size)
        largest.unlink()
        self.assertIn(FILES_IMAGE, self.back_up("--test", code=1).stderr)
        eventually(lambda: "backup_test_failed" in alerts(self.one), "the alert")
        self.back_up()
        self.back_up("--test")
        # Restic merges small files, so the lost one may also have held older states. Its prune then fails until they expire.
        eventually(lambda: alerts(self.one) <= {"backup_failed"}, "the end of the alert")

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


class Recovery(NodeTest):
    def test_a_recovered_cluster_keeps_its_target(self):
        nodes = self.cluster(3)
        last, target = nodes.followers()[0], nodes[0].directory / "target"
        last.cli("cluster", "backup", "--to", target, "--schedule", RARELY, "--now", timeout=LONG)
        for node in nodes:
            node.kill()
        last.cli("cluster", "recover", "--data-dir", last.data, "--yes")
        identity = last.start().api("GET", "/v1/cluster")["id"]
        eventually(lambda: json.loads((target / "owner.json").read_text())["cluster"] == identity, "the new owner")
        for node in nodes:
            if node is not last:
                eventually(lambda node=node: last.cli("node", "rm", node.name, "--yes"))
        last.cli("cluster", "backup", timeout=LONG)
        self.assertEqual(alerts(last), set())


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
