# SPDX-License-Identifier: Apache-2.0
"""The commands of the guides on operating a cluster work, and print what the pages show."""

from issuers import MockIssuer
from nodes import CHECKOUT
from upgrades import UpgradeTest

from .guides import NOTES, SHOP, WEB, GuideTest
from .reader import Reader


class Servers(GuideTest):
    def test_join_and_remove_a_node(self):
        reader = self.page("guides/servers.md#join-with-a-token,remove-a-node", nodes=2, joined=False).follow()
        self.assertEqual(reader.sh("hivemind node ls -o name"), "node1\n")

    def test_free_disk_space(self):
        self.page("guides/servers.md#free-disk-space", NOTES, real=True).follow()

    def test_high_availability(self):
        reader = self.page("guides/servers.md#high-availability-and-quorum", f"{WEB} --replicas 3", nodes=3)
        self.lose(reader, reader.nodes[2])
        reader.follow()

    def test_install_a_node(self):
        self.page("guides/servers.md#install-a-node-by-hand", real=True).follow()

    def test_run_in_production(self):
        self.page("guides/production.md", f"{SHOP} --volume uploads:/data", nodes=3).follow()

    def test_uninstall(self):
        reader = self.page("guides/servers.md#uninstall", WEB, f"ln -s {CHECKOUT}/packaging", real=True)
        reader.follow(until="packaging/uninstall")
        reader.nodes[0].stop()
        reader.follow()
        self.assertFalse(reader.nodes[0].data.exists())


class Access(GuideTest):
    def test_admission_policies(self):
        self.page("guides/access.md#admission-policies").follow()

    def test_certificate_rotation(self):
        self.page("guides/access.md#certificate-rotation", nodes=2).follow()

    def test_compliance(self):
        reader = self.page("guides/access.md#compliance-reports-and-audit-log-export", WEB, joined=True)
        reader.replace["https://siem.example.com"] = f"http://{self.receiver(reader)}"
        reader.follow()

    def test_namespaces_and_quotas(self):
        self.page("guides/access.md#namespaces-and-quotas-multi-tenancy").follow()

    def test_remote_access(self):
        self.page("guides/access.md#connect-with-a-token", joined=True).follow()

    def test_single_sign_on(self):
        reader = Reader("guides/access.md#single-sign-on-sso", [self.node()])
        reader.replace["https://login.example.com"] = self.enterContext(MockIssuer()).url
        reader.follow()


class Monitoring(GuideTest):
    def test_alerts_and_log_forwarding(self):
        reader = self.page("guides/monitoring.md#alerts-and-notifications,log-forwarding", nodes=3)
        address = self.receiver(reader)
        reader.replace |= {"https://ops.example.com": f"http://{address}", "10.0.0.9:3100": address}
        reader.follow(until="alert ls")
        self.lose(reader, reader.nodes[2])
        reader.follow()

    def test_logs(self):
        self.page("guides/monitoring.md#container-logs", f"{WEB} --replicas 2", real=True).follow()

    def test_metrics(self):
        self.page("guides/monitoring.md#metrics", f"{WEB} --replicas 2", real=True).follow()

    def test_profile_the_daemon(self):
        self.page("guides/monitoring.md#profile-the-daemon").follow()

    def test_tracing(self):
        reader = self.page("guides/monitoring.md#distributed-tracing")
        reader.replace["10.0.0.9:4318"] = self.receiver(reader)
        reader.follow()

    def test_troubleshooting(self):
        reader = self.page("guides/troubleshooting.md", SHOP, real=True, images={"shop:2.0": "crash"})
        reader.follow(until="why shop.example.com")
        reader.sh(f"{SHOP} --env LEVEL=info; hivemind route create shop.example.com --app shop --port 3000")
        reader.follow()


class Upgrade(UpgradeTest):
    def test_upgrade(self):
        cluster = self.cluster(1, programs=self.programs())
        for node in [cluster.new_node(programs=self.programs()).start() for _ in range(2)]:
            cluster.join(node)
        cluster.wait_healthy()
        reader = Reader("guides/upgrade.md", cluster.nodes)
        reader.extend["upgrade latest"] = f"upgrade {self.package()}"
        reader.follow()
