# SPDX-License-Identifier: Apache-2.0
"""The commands of the how-tos work, and print what the pages show."""

import shutil

from nodes import CHECKOUT, eventually

from .reader import PageTest


class HowTos(PageTest):
    def follow(self, *names, **options):
        """Follows pages one after another, on the same nodes."""
        reader = self.reader(f"how-to/{names[0]}.md", **options)
        (reader.folder / "scripts").symlink_to(CHECKOUT / "scripts")
        reader.extend["https://dns.example.com/acme"] = "http://127.0.0.1:8056 --directory https://127.0.0.1:14000/dir"
        for name in names:
            reader.open(f"how-to/{name}.md").follow()

    def test_autoscaling(self):
        self.follow("autoscaling", real=True)

    def test_batch_and_cron_jobs(self):
        self.follow("batch-and-cron-jobs", real=True)

    def test_certificate_rotation(self):
        self.follow("certificate-rotation", nodes=2)

    def test_cluster_backups(self):
        reader = self.reader("how-to/cluster-backups.md", nodes=2)
        first = reader.nodes[0]
        reader.sh("hivemind deploy web --image registry.example.com/web:1.0")
        shutil.copy(first.data / "identity/cluster.key", reader.folder / "recovery-code")
        reader.skip(until="cluster backup export").follow(until="sudo hivemind admin restore")
        for node in reader.nodes:
            node.kill()
            shutil.rmtree(node.data)
        reader.follow()
        eventually(lambda: [task["node"] for task in first.json("ps", "web")["items"]] == ["node1"], "the app")

    def test_compose_files(self):
        self.follow("compose-files", real=True)

    def test_create_a_cluster(self):
        reader = self.reader("how-to/create-a-cluster.md", nodes=3, joined=False).follow(until="cluster join")
        first, _, third = reader.nodes
        reader.values["hmj_…"] = token = first.json("cluster", "token", "create")["token"]
        reader.follow(until="node rm")
        third.cli("cluster", "join", token, "--advertise", third.address)
        third.kill()
        reader.follow()
        self.assertEqual([node["name"] for node in first.json("node", "ls")["items"]], ["node1"])

    def test_docker_commands(self):
        self.follow("docker-commands", real=True)

    def test_domains_and_https(self):
        self.follow("domains-and-https", "rolling-updates", "network-policies", "external-services", real=True)

    def test_health_checks(self):
        self.follow("health-checks", real=True)

    def test_kubernetes_manifests(self):
        self.follow("kubernetes-manifests", real=True)

    def test_metrics(self):
        self.follow("metrics", real=True)

    def test_namespaces_and_quotas(self):
        self.follow("namespaces-and-quotas", real=True)

    def test_remote_access(self):
        self.follow("remote-access", joined=True)

    def test_replace_a_failed_node(self):
        reader = self.reader("how-to/replace-a-failed-node.md", nodes=3)
        first, _, dead = reader.nodes
        reader.nodes.append(spare := reader.cluster.new_node().start())
        reader.sh("hivemind deploy web --image registry.example.com/web:1.0 --replicas 3")
        dead.kill()
        eventually(lambda: "down" in first.cli("node", "ls").stdout, "the failure")
        reader.follow(until="cluster join")
        token = reader.sh("echo $TOKEN").strip()
        reader.sh(f"TOKEN={token} ADDRESS={spare.address}", on="node4")
        reader.follow(until="hivemind status")
        eventually(lambda: [task["state"] for task in spare.json("ps", "web")["items"]] == ["running"] * 3, "the app")
        dead.start(wait=False)
        eventually(lambda: "removed this node permanently" in dead.cli("status").stdout, "the news of its removal")
        reader.follow()
        eventually(lambda: [node["state"] for node in dead.json("node", "ls")["items"]] == ["ready"], "a lone node")

    def test_scheduling(self):
        self.follow("scheduling", "resource-limits", "persistent-volumes", nodes=3)

    def test_secrets_and_configs(self):
        self.follow("secrets-and-configs", real=True)

    def test_troubleshoot_apps(self):
        reader = self.reader("how-to/troubleshoot-apps.md", real=True, images={"hello": "crash"}, flags=())
        reader.nodes[0].cli("deploy", "hello", "--image", "registry.example.com/hello:1.0", code=9)
        reader.follow()

    def test_troubleshoot_the_network(self):
        reader = self.reader("how-to/troubleshoot-the-network.md", nodes=2, real=True)
        reader.nodes.append(new := reader.cluster.new_node().start())
        token = reader.nodes[0].json("cluster", "token", "create")["token"]
        reader.sh(f"TOKEN={token} ADDRESS={new.address}", on="node3")
        reader.follow()

    def test_uninstall(self):
        reader = self.reader("how-to/uninstall.md", real=True)
        (reader.folder / "packaging").symlink_to(CHECKOUT / "packaging")
        reader.sh("hivemind deploy web --image registry.example.com/web:1.0")
        reader.follow(until="packaging/uninstall").nodes[0].stop()
        reader.follow()
        self.assertFalse(reader.nodes[0].data.exists())

    def test_upgrade(self):
        self.follow("upgrade", nodes=3)

    def test_verify_the_raft_log(self):
        reader = self.reader("how-to/verify-the-raft-log.md")
        reader.nodes[0].stop()
        reader.follow()

    def test_vertical_autoscaling(self):
        self.follow("vertical-autoscaling", real=True)

    def test_volume_backups(self):
        self.follow("volume-backups", real=True)
