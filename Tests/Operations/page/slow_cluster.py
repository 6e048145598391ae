# SPDX-License-Identifier: Apache-2.0
"""Founding, changing, upgrading, backing up and restoring a cluster in the web UI, on simulated nodes."""

import shutil
from concurrent.futures import ThreadPoolExecutor

from nodes import Cluster, Node, eventually
from upgrades import UpgradeTest, on_trial, sha256

from page.support import Page, PageTest, in_row


def ports(node):
    return {"peer_port": str(node.peer_port), "api_port": str(node.api_port)}


class Membership(PageTest):
    @classmethod
    def start(cls):
        return cls.enterClassContext(Node("--min-healthy", "0s"))

    def other_page(self, node):
        page = self.enterContext(Page(node.directory))
        page.log_in(node)
        return page

    def test_a_standalone_node_becomes_a_cluster_and_the_login_survives(self):
        page, second = self.page, self.node(name="node2")
        page.go("nodes")
        page.press("add-node")
        page.press("advanced")
        page.fill_in({"advertise": "127.0.0.1", "encrypt": "false", **ports(self.one)})
        self.assertIn("--no-encrypt", page.command())
        self.assertRegex(page.command(), "^hivemind cluster init --advertise .*\nhivemind cluster token create")
        page.press("confirm")
        page.shows("join-line", "hivemind cluster join hmj_")
        page.inspect("add-node")
        self.assertTrue(page.text("recovery-code"))
        token = page.text("join-line").split()[-1]
        page.press("confirm")
        self.assertFalse((self.one.data / "page-logins.json").exists())

        other = self.other_page(second)
        other.go("cluster/membership")
        other.press("join-cluster")
        other.press("advanced")
        other.fill_in({"token": token, "advertise": "127.0.0.1", "encrypt": "false", **ports(second)})
        self.assertIn("--no-encrypt", other.command())
        other.press("confirm")
        other.shows("preview", "can join")
        other.press("confirm")
        other.shows("leave-cluster")
        self.change_node(page)
        self.rotate_tokens(page)
        other.act("leave-cluster", {"type-name": "node2"})
        other.shows("membership", "standalone")
        eventually(lambda: len(self.one.api("GET", "/v1/nodes")["items"]) == 1, "one node")

        # A daemon that is stopped keeps no login.
        self.one.stop()
        self.assertFalse((self.one.data / "page-logins.json").exists())

    def change_node(self, page):
        def node():
            return self.one.api("GET", "/v1/nodes/node2")

        page.go("nodes/node2")
        page.act("add-label", {"name": "zone", "value": "b"})
        page.act("add-taint", {"taint": "gpu"})
        self.assertEqual((node()["labels"], node()["taints"]), ({"zone": "b"}, ["gpu"]))
        page.inspect("node")
        page.press("remove-taint")
        page.press("remove-label")
        eventually(lambda: not node()["labels"] and not node().get("taints"), "their removal")
        page.press("undo")
        eventually(lambda: node()["labels"] == {"zone": "b"}, "the undo")
        page.press("cordon")
        page.act("drain")
        self.assertEqual(node()["availability"], "drained")
        page.press("uncordon")
        eventually(lambda: node()["availability"] == "active", "the node to be active")
        page.act("set-public-address", {"addresses": "203.0.113.5 2001:db8::5"})
        self.assertEqual(node()["public_addresses"], ["203.0.113.5", "2001:db8::5"])
        page.act("set-role", {"role": "observer"})
        pins = self.one.api("POST", "/v1/query", {"sql": "SELECT pin FROM nodes WHERE name = 'node2'"})
        self.assertEqual(pins["rows"], [["observer"]])
        page.go("nodes")
        page.press("rebalance")
        page.shows("preview", "already balanced")
        page.key("Escape")

    def rotate_tokens(self, page):
        def ids():
            tokens = self.one.api("GET", "/v1/cluster/tokens")["items"]
            return [token["id"] for token in tokens if token.get("uses_left") != 0]

        first = self.one.api("POST", "/v1/cluster/tokens", {})["id"]
        page.go("cluster/membership")
        page.press(in_row(first, "rotate-join"))
        page.press("confirm")
        page.shows("join-line")
        page.press("confirm")
        (second,) = ids()
        page.act(in_row(second, "revoke-join"))
        self.assertEqual((ids(), second != first), ([], True))
        page.go("security/certificates")
        page.press("renew-certificates")
        page.shows("toast", "Renewing")
        before = self.one.api("GET", "/v1/authority")["authorities"]
        page.act("rotate-ca")
        eventually(lambda: before[0] not in self.one.api("GET", "/v1/authority")["authorities"], "the new CA")


class ThreeNodes(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, "--min-healthy", "0s", real=True, runtime="simulated"))
        cls.nodes.wait_healthy()
        return cls.nodes[0]

    def test_the_leader_and_an_address_change_and_a_dead_node_is_removed(self):
        page, node = self.page, self.one
        page.go(f"nodes/{(follower := self.nodes.followers()[0]).name}")
        page.act("lead")
        self.assertIs(self.nodes.leader(), follower)

        address = f"{self.nodes.network.prefix}.99"
        node.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
        page.go("cluster/membership")
        page.act("set-address", {"address": address})
        page.go("nodes")
        page.shows("css main", address)

        self.nodes[2].kill()
        page.go("alerts")
        page.press("ack")
        page.act("silence")
        alerts = node.api("GET", "/v1/alerts")["items"]
        self.assertTrue(any(alert.get("acked_by") and alert.get("silenced_until") for alert in alerts), alerts)
        page.go("nodes/node3")
        page.act("remove-node", {"type-name": "node3"})
        self.assertEqual([row["name"] for row in node.api("GET", "/v1/nodes")["items"]], ["node1", "node2"])


class Upgrade(PageTest, UpgradeTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", programs=cls.programs()))
        for node in [cls.nodes.new_node(programs=cls.programs()).start() for _ in range(2)]:
            cls.nodes.join(node)
        cls.nodes.wait_healthy()
        # It is upgraded first, so it must continue the upgrade after its own restart.
        return min(cls.nodes.followers(), key=lambda node: node.name)

    def begin(self, package, **values):
        self.page.go("cluster/upgrade")
        self.page.act("upgrade", {"files": package, **values})

    def outcome(self):
        return self.one.api("GET", "/v1/cluster/upgrade")["run"]

    def test_a_bad_package_changes_nothing(self):
        page, before = self.page, self.installed(self.one)
        page.go("cluster/upgrade")
        page.press("upgrade")
        page.fill_in({"files": self.package(), "checksums": "0" * 64})
        page.press("confirm")
        page.shows("field-error", "another checksum")
        page.inspect("upgrade-form")
        page.key("Escape")
        self.begin(self.package(), dry_run=True)
        page.shows("upgrade-run", "passed its test on 3 nodes", within=180)
        self.begin(self.package(on_trial(self.one.name, "exit 3")))
        page.shows("upgrade-run", f"{self.one.name} failed and rolled back", within=180)
        self.assertEqual(self.installed(self.one), before)

    def test_an_upgrade_can_be_stopped(self):
        gate = self.directory() / "gate"
        gate.touch()
        self.begin(self.package(f"while [ -e {gate} ]; do sleep 0.1; done"))
        self.page.shows("upgrade-run", "testing the package")
        self.page.act("stop-upgrade")
        gate.unlink()
        self.page.shows("upgrade-run", "was stopped")

    def test_the_upgrade_continues_without_the_page(self):
        page, package = self.page, self.package()
        self.begin(package, checksums=sha256(package))
        address = page.run("location.href")
        page.open("about:blank")
        eventually(lambda: self.outcome()["state"] != "running", "the end of the upgrade", 300)
        self.assertEqual(self.outcome()["state"], "done", self.outcome())
        self.assertEqual(self.outcome()["result"]["nodes"][0]["name"], self.one.name)
        self.assertEqual(set(self.installed(self.one).values()), {sha256(package)})
        self.assertFalse((self.one.data / "upgrade/uploads").exists())
        page.open(address)
        page.shows("upgrade-run", "Upgraded 3 nodes")
        page.inspect("upgrade")


class Backup(PageTest):
    @classmethod
    def start(cls):
        return cls.enterClassContext(Node("--min-healthy", "0s"))

    def test_a_cluster_is_backed_up_and_restored_onto_another_node(self):
        page, new = self.page, self.node(name="new")
        (target := new.directory / "target").mkdir()
        self.one.cli("secret", "set", "token", stdin="sesame")
        self.one.cli("volume", "create", "cache")
        page.go("cluster/backup")
        page.press("cluster-backup-settings")
        page.fill_in({"to": str(target), "creates": True})
        page.press("confirm")
        page.shows("recovery-code")
        code = page.text("recovery-code")
        page.press("confirm")
        page.shows("back-up")
        for button in ("exclude", "include", "exclude"):
            page.act(in_row("volume/cache", button))
        page.press("back-up")
        page.shows("cluster-backup", "The backup succeeded")
        page.press("test-backup")
        page.shows("cluster-backup", "The test succeeded")
        page.inspect("cluster-backup")
        page.act("end-backups")
        self.assertTrue(self.one.api("GET", "/v1/cluster/backup")["rule"]["is_off"])

        page.log_in(new)
        page.go("cluster/backup")
        page.press("restore-cluster")
        page.fill_in({"to": str(target), "recovery_code": code})
        page.press("advanced")
        page.fill("force", True)
        self.assertNotIn(code, page.command())
        page.press("confirm")
        page.shows("preview", "comes from the backup")
        self.assertEqual(new.api("GET", "/v1/secrets")["items"], [])
        page.inspect("cluster-restore")
        page.press("confirm")
        page.shows("cluster-restore", "Restored the backup")
        self.assertEqual([secret["name"] for secret in new.api("GET", "/v1/secrets")["items"]], ["token"])

    def test_two_admins_who_set_up_backups_at_once_get_one_readable_repository(self):
        node = self.node(name="other")
        body = {"target": {"url": str(node.directory / "target")}}
        with ThreadPoolExecutor(2) as pool:
            statuses = sorted(pool.map(lambda _: node.http("PUT", "/v1/cluster/backup", body)[0], range(2)))
        self.assertIn(statuses, ([200, 200], [200, 409]))
        eventually(lambda: node.api("GET", "/v1/cluster/backup")["run"].get("finished_at"), "the backup")
        node.cli("cluster", "backup", "--test")

    def test_the_state_is_saved_downloaded_and_queried(self):
        page, saved = self.page, self.one.directory / "saved"
        self.addCleanup(shutil.rmtree, saved, ignore_errors=True)
        page.call("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(saved))
        page.go("cluster/state")
        page.press("save-snapshot")
        page.shows("snapshots", "manual")
        page.act("download-state")
        eventually(lambda: (saved / "cluster.backup").stat().st_size > 1000, "the download")
        page.press("query")
        page.fill("sql", "SELECT name FROM nodes")
        page.press("confirm")
        page.shows("css dialog", "node1")
