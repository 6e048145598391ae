# SPDX-License-Identifier: Apache-2.0
"""Declarations and hooks under faults, with a real S3 server."""

import json
import os
import signal
import subprocess
import time
from pathlib import Path

from nodes import CHECKOUT, NodeTest, eventually, image_archive
from projects import RARELY, Project

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind"
IMAGE = "hivemind/hello:1.0"


def shell(script, **settings):
    return {"command": ["sh", "-c", script.replace("$", "$$")], **settings}


class Projects(NodeTest):
    def real_node(self):
        node = self.network().node("--min-healthy", "200ms").start()
        node.cli("image", "import", image_archive())
        return node

    def serve(self, node, *words, stop=signal.SIGKILL):
        with (node.directory / "server.log").open("w") as log:
            process = subprocess.Popen([*node.enter, *map(str, words)], stdout=log, stderr=log, cwd=node.directory)
        self.addCleanup(process.wait, 60)
        self.addCleanup(process.send_signal, stop)

    def test_hook_failures(self):
        node = self.real_node()
        shop = Project(node, "shop", IMAGE, stop_grace_period="2s", pre_stop=[shell("sleep 1000")])
        shop.extra["schedules"] = {"old": {"schedule": RARELY, "command": "true"}}
        shop.web["post_start"] = [shell("ip link set lo mtu 9000", privileged=True)]
        shop.up()
        crons, tasks = shop.crons(), shop.tasks()
        shop.extra["schedules"] = {"new": {"schedule": RARELY, "command": "true"}}
        for hook, restart, text in [
            (shell("echo no luck; exit 3"), "no", "exit code 3: no luck"),
            (shell("ip link set lo mtu 9000"), "always", "not permitted"),
            (shell("true", user="ghost"), "no", "ghost"),
            ({"command": "missing"}, "no", "missing"),
        ]:
            shop.web |= {"post_start": [hook], "restart": restart}
            self.assertRegex(shop.up(code=8).stderr, f"post_start hook 1 .*{text}")
            self.assertEqual(shop.crons(), crons)
            self.assertIn(tasks[0], shop.tasks())
        begun = time.monotonic()
        shop.cli("down")
        self.assertLess(time.monotonic() - begun, 30)
        self.assertIn("pre_stop hook failed", node.log)
        Project(node, "once", IMAGE, entrypoint="sleep 1", post_start=[shell("sleep 100")]).up()

    def test_a_stop_during_post_start_is_graceful(self):
        shop = Project(self.real_node(), "shop", IMAGE, volumes=["./:/out"], pre_stop=[shell("touch /out/stopped")])
        shop.web["post_start"] = [shell("touch /out/started; sleep 1000")]
        shop.up("--no-wait")
        eventually((shop.path.parent / "started").exists)
        eventually(lambda: "waiting for a post_start hook" in shop.node.cli("why", "shop", code=None).stdout)
        shop.cli("down")
        self.assertTrue((shop.path.parent / "stopped").exists())

    def test_a_failed_first_release_gets_backups_but_no_schedules(self):
        shop = Project(self.real_node(), "shop", IMAGE, volumes=["data:/data"])
        shop.file["services"]["broken"] = {"image": IMAGE, "entrypoint": "false"}
        shop.extra["schedules"] = {"mail": {"schedule": RARELY, "command": "true"}}
        shop.extra["backups"] = {"schedule": RARELY, "to": shop.directory("backups")}
        shop.up(code=9)
        eventually(shop.backups)
        self.assertEqual(shop.crons(), {})

    def test_hooks_run_once_across_daemon_restarts(self):
        node = self.real_node()
        shop = Project(node, "shop", IMAGE, volumes=["./:/out"], pre_stop=[shell("echo stop >>/out/log")])
        log = shop.path.parent / "log"
        wait = "echo {0} >>/out/log; until test -e /out/{0}; do echo waiting; sleep 0.2; done"
        shop.web["post_start"] = [shell(wait.format(name)) for name in ("kill", "stop")]
        shop.up("--no-wait")
        for name in ("kill", "stop"):
            eventually(lambda name=name: name in log.read_text())
            getattr(node, name)()
            node.start()
            self.assertEqual(shop.get()["replicas"]["ready"], 0)
            (log.parent / name).touch()
        eventually(lambda: self.assertEqual(shop.get()["status"], "running", shop.get()) or True, within=60)
        node.restart()
        shop.cli("down")
        self.assertEqual(log.read_text().split(), ["kill", "stop", "stop"])

    def test_a_name_means_the_app_of_one_namespace(self):
        node = self.node("--min-healthy", "0s")

        def deploy(namespace):
            node.cli("deploy", "shop", "--image", "web:1", "--namespace", namespace)
            return [task["id"] for task in node.api("GET", f"/v1/tasks?namespace={namespace}")["items"]]

        kill = ["kill", "shop", "--signal", "CONT"]
        self.assertEqual(deploy("a"), node.json(*kill))
        deploy("b")
        self.assertIn("several namespaces: a, b", node.cli(*kill, code=2).stderr)
        self.assertEqual(deploy("default"), node.json(*kill))
        node.cli("stop", "shop")
        node.cli(*kill, code=6)
        node.cli("logs", "shop")

    def test_a_rejected_deploy_keeps_the_credentials_of_the_backups(self):
        node = self.node("--min-healthy", "0s")
        shop = Project(node, "shop", "web:1", volumes=["data:/data"])
        shop.file["secrets"] = {"s3": {"file": "keys"}}
        target = {"to": "s3://backups/shop", "credentials": "s3", "endpoint": "http://127.0.0.1:1"}
        shop.extra["backups"] = [{"schedule": "@yearly", **target}]
        (shop.path.parent / "keys").write_text("id\nkey\n")
        shop.up("--no-wait")
        before = node.api("GET", "/v1/secrets/shop.s3")["version"]
        body = {"services": [item["spec"] for item in node.api("GET", "/v1/services")["items"]]}
        body["files"] = [{"kind": "secret", "name": "shop.s3", "data": "bmV3"}]
        self.assertEqual(node.http("PUT", "/v1/apps/shop", body, headers={"If-Match": '"1"'})[0], 412)
        self.assertEqual(node.api("GET", "/v1/secrets/shop.s3")["version"], before)
        node.api("PUT", "/v1/apps/shop", body)
        self.assertGreater(node.api("GET", "/v1/secrets/shop.s3")["version"], before)

    def test_backup_to_s3_and_a_schedule_run_on_time(self):
        node = self.real_node()
        keys = [{"accessKey": "id", "secretKey": "key"}]
        users = {"identities": [{"name": "a", "actions": ["Admin", "Read", "List", "Write"], "credentials": keys}]}
        (node.directory / "users.json").write_text(json.dumps(users))
        flags = "-ip=127.0.0.1 -dir=. -s3 -s3.config=users.json -master.telemetry=false -master.volumeSizeLimitMB=64"
        sockets = [f"-{part}.localSocket={node.directory}/{part}.sock" for part in ("s3", "filer")]
        weed = [CHECKOUT / "Tests/Harness/strict_s3.py", CACHE / "backup-tools/bin/weed"]
        self.serve(node, *weed, "server", *flags.split(), "-volume.max=64", *sockets)
        eventually(lambda: node.run("curl", "-sf", "-T", "users.json", "127.0.0.1:8888/buckets/backups/first"))
        eventually(lambda: node.run("curl", "-s", "127.0.0.1:8333"))
        node.cli("secret", "set", "word", stdin="one")

        shop = Project(node, "shop", IMAGE, volumes=["data:/data"], restart="always", secrets=["word"])
        shop.file["secrets"] = {"word": {"external": True}, "s3": {"file": "keys"}}
        shop.extra["schedules"] = {"tick": {"schedule": "* * * * *", "entrypoint": "cat /run/secrets/word"}}
        target = {"to": "s3://backups/shop", "credentials": "s3", "endpoint": "http://127.0.0.1:8333"}
        shop.extra["backups"] = [{"schedule": "* * * * *", "before": "echo dumped >/data/dump", **target}]
        (shop.path.parent / "keys").write_text("id\nwrong\n")
        shop.up("--dry-run")
        self.assertEqual(node.http("GET", "/v1/secrets/shop.s3")[0], 404)
        shop.up(code=9)
        (shop.path.parent / "keys").write_text("aws_access_key_id = id\naws_secret_access_key = key\n")
        shop.up()
        eventually(lambda: node.api("GET", "/v1/volumes/shop-data/backups")["files"])
        eventually(lambda: shop.crons()["shop-tick"].get("last_state") == "completed")
        node.cli("cron", "pause", "shop-tick")
        node.cli("secret", "set", "word", stdin="two")
        self.assertIn("two", node.cli("job", "logs", shop.run_schedule("shop-tick")["id"]).stdout)
        node.cli("volume", "restore", "shop-data", "--from", "latest", "--stop", "--yes")

        shop.cli("down", "--volumes")
        eventually(lambda: node.http("GET", "/v1/volumes/shop-data")[0] == 404)
        node.cli("volume", "restore", "shop-data", "--from", "latest", "--yes")
        del shop.extra["backups"][0]["before"]
        shop.up()
        self.assertEqual(node.cli("exec", "shop/web", "--", "cat", "/data/dump").stdout, "dumped\n")

    def test_a_declared_standby_and_a_new_leader_take_over(self):
        cluster = self.real_cluster(3, "--min-healthy", "200ms")
        lost, other = cluster.leader(), cluster.followers()[0]
        shop = Project(other, "shop", cluster.import_image(), volumes=["data:/data"], restart="always")
        (Path(seed := shop.directory("seed")) / "file").write_text("kept")
        other.cli("volume", "import", "shop-data", seed, "--node", lost.name)
        shop.extra["standbys"] = {"every": "2s", "failover": "auto", "node": other.name}
        shop.extra["schedules"] = {"old": {"schedule": RARELY, "entrypoint": "grep kept /data/file"}}
        shop.up()
        self.assertEqual(shop.run_schedule("shop-old")["state"], "completed")
        eventually(lambda: other.api("GET", "/v1/volumes/shop-data/standby").get("last_sync"))
        lost.remove()
        eventually(lambda: other.api("GET", "/v1/volumes/shop-data")["node"] == other.name)
        eventually(lambda: other.cli("exec", "shop/web", "--", "cat", "/data/file").stdout == "kept")
        shop.extra["schedules"]["new"] = shop.extra["schedules"].pop("old")
        shop.up()
        self.assertEqual(list(shop.crons()), ["shop-new"])
        self.assertEqual(shop.run_schedule("shop-new")["state"], "completed")
