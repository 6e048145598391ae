# SPDX-License-Identifier: Apache-2.0
"""The commands of the guides to the network, data and recovery work, and print what the pages show."""

import shutil

from nodes import eventually

from .guides import NOTES, SHOP, WEB, GuideTest


class Network(GuideTest):
    def test_cluster_domain(self):
        self.page("guides/cluster-domain.md#top,name-an-app", nodes=2, real=True).follow()

    def test_dns_failover(self):
        reader = self.page("guides/cluster-domain.md#dns-failover", nodes=2)
        for number, node in enumerate(reader.nodes, 1):
            reader.replace[f"203-0-113-{number}"] = node.address.replace(".", "-")
        reader.follow()

    def test_domains_and_https(self):
        reader = self.page("guides/routes.md#top,tls-certificates-and-lets-encrypt", real=True, acme=True).follow()
        reader.open("guides/routes.md#paths-redirects-and-headers,client-ip-address-behind-a-load-balancer").follow()
        reader.open("guides/routes.md#access-logs").follow()

    def test_external_services(self):
        self.page("guides/network.md#external-services").follow()

    def test_network_policies(self):
        apps = [f"hivemind deploy {name} --image registry.example.com/{name}:1.0" for name in ("api", "db", "web")]
        self.page("guides/network.md#default-isolation,network-policies", *apps).follow()

    def test_service_discovery(self):
        self.page("guides/network.md#top,published-ports", WEB, real=True).follow()

    def test_troubleshoot_the_network(self):
        self.page("guides/network.md#troubleshoot-the-network", f"{WEB} --replicas 2", nodes=2, real=True).follow()


class Data(GuideTest):
    def test_cluster_backups(self):
        page = "guides/backup-and-recovery.md#cluster-backups,restore-a-deleted-app,restore-a-copy-of-one-app"
        reader = self.page(page, f"{SHOP} --volume uploads:/data", real=True, joined=True)
        endpoint = self.bucket(reader)
        reader.extend["s3://backups/prod"] = f"s3://backups/prod --endpoint {endpoint}"
        reader.follow(until="cluster restore")
        reader.sh("hivemind rm shop --yes; hivemind volume rm uploads --yes")
        reader.follow()
        reader.sh("hivemind rm shop --namespace drill --yes; hivemind cluster backup; cp ~/.aws/credentials keys")
        shutil.copy(reader.nodes[0].data / "identity/cluster.key", reader.folder / "recovery-code")
        reader.nodes[0].kill()
        reader.nodes[0] = new = reader.cluster.new_node().start()
        new.cli("cluster", "init", "--advertise", new.address)
        reader.open("guides/backup-and-recovery.md#restore-a-lost-cluster").follow()

    def test_restore_of_the_state(self):
        reader = self.reader("guides/backup-and-recovery.md#restore-only-the-state", nodes=2)
        first = reader.nodes[0]
        reader.sh(WEB)
        shutil.copy(first.data / "identity/cluster.key", reader.folder / "recovery-code")
        reader.follow(until="sudo hivemind admin restore")
        for node in reader.nodes:
            node.kill()
            shutil.rmtree(node.data)
        reader.follow(until="node rm")
        first.start()
        reader.follow()
        eventually(lambda: [task["node"] for task in first.json("ps", "web")["items"]] == ["node1"], "the app")

    def test_database_backups(self):
        create = "hivemind database create db --replicas 1 --image postgres:15"
        reader = self.page("guides/postgresql.md#backups,import-and-export-a-dump", create, real=True, joined=True)
        reader.replace["https://s3.example.com"] = self.bucket(reader)
        reader.follow(until="database restore")
        moment = reader.sh("sleep 1; date -u +%FT%TZ; sleep 1").strip()
        reader.sh("hivemind database shell db -c 'create table mistake ()'")
        reader.replace["2026-03-01T14:30:00Z"] = moment
        reader.follow()

    def test_persistent_volumes(self):
        page = "guides/volumes.md#top,volumes-and-replicas,move-a-volume"
        reader = self.page(page, "hivemind node cordon node2", nodes=2, real=True)
        reader.follow(until="deploy store").sh("hivemind node uncordon node2")
        reader.follow()

    def test_postgresql(self):
        reader = self.page("guides/postgresql.md#top,maintenance", nodes=3, real=True).follow()
        self.assertIn("PostgreSQL", reader.sh("hivemind database shell db -c 'select version()'"))

    def test_volume_backups(self):
        note = "hivemind exec notes -- sh -c 'echo milk >/data/note'"
        reader = self.page("guides/backup-and-recovery.md#volume-backups", NOTES, note, real=True)
        self.backup_directory(reader)
        self.assertEqual(reader.follow().sh("hivemind exec notes -- cat /data/note"), "milk\n")

    def test_volume_standby(self):
        reader = self.page("guides/volumes.md#volume-standby-and-failover", nodes=3, real=True)
        self.place_on(reader, "node3", f"{SHOP} --volume data:/data")
        reader.follow(until="volume failover")
        self.lose(reader, reader.nodes[2])
        reader.follow()


class Recovery(GuideTest):
    def test_quorum_loss(self):
        reader = self.page("guides/backup-and-recovery.md#recover-from-quorum-loss", WEB, nodes=3)
        for node in reader.nodes[1:]:
            node.kill()
        self.assertEqual(reader.follow().sh("hivemind app ls -o name"), "web\n")

    def test_replace_a_failed_node(self):
        reader = self.page("guides/backup-and-recovery.md#replace-a-failed-node", nodes=3, real=True)
        dead = reader.nodes[2]
        self.place_on(reader, dead.name, NOTES)
        self.backup_directory(reader)
        reader.sh("hivemind volume backup notes --schedule @daily --to /mnt/backups --now")
        self.lose(reader, dead)
        reader.follow()
        dead.start(wait=False)
        eventually(lambda: "removed this node permanently" in dead.cli("status").stdout, "the news of its removal")
        dead.cli("cluster", "leave", "--yes")
        eventually(lambda: [node["state"] for node in dead.json("node", "ls")["items"]] == ["ready"], "a lone node")

    def test_verify_the_raft_log(self):
        self.page("guides/backup-and-recovery.md#verify-the-raft-log").follow()
