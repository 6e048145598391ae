# SPDX-License-Identifier: Apache-2.0
"""One quick rolling upgrade from the latest release. Tests/Integration/Clusters/UpgradeTests.swift has the long ones."""

from nodes import Cluster, eventually
from standbys import files, sync, wait_lost
from upgrades import VERSION, Load, UpgradeTest, api_calls, newest_level


class LatestRelease(UpgradeTest):
    def test_a_cluster_in_use_is_upgraded_without_a_failed_request(self):
        cluster = self.keep(Cluster(1, "--min-healthy", "100ms", programs=self.installed_release()))
        for node in [cluster.new_node(programs=self.installed_release()).start() for _ in range(2)]:
            cluster.join(node)
        cluster.wait_healthy()
        first, spare, home = cluster.nodes
        first.cli("secret", "set", "key", stdin="sesame")
        first.cli("deploy", "web", "--image", "example/web:1", "--replicas", "3", "--secret", "key")
        first.api("PUT", "/v1/resource-definitions/widgets", {"kind": "Widget", "schema": {}})
        widget = first.api("PUT", "/v1/resources/widgets/blue", {"spec": {"size": 1}})
        home.cli("volume", "create", "sql")
        (files(home) / "old").write_text("before the upgrade")
        first.cli("volume", "standby", "sql", "--every", "1h", "--node", spare.name, "--no-wait")
        sync(first)
        job = {"service": {"name": "report", "image": "example/web:1"}}
        first.api("PUT", "/v1/crons/report", {"schedule": "@yearly", "spec": job})
        grants = first.api("GET", "/v1/grants")["items"]
        data_id = first.api("GET", "/v1/volumes/sql")["data_id"]
        old_level = first.api("GET", "/v1/cluster")["feature_level"]

        with Load(api_calls(cluster)):
            self.assertEqual(list(self.upgrade(first, self.package()).values()), ["upgraded"] * 3)
        self.assertEqual({row["version"] for row in first.api("GET", "/v1/nodes")["items"]}, {VERSION})
        self.assertEqual(first.api("GET", "/v1/cluster")["feature_level"], newest_level(first))
        self.assertLess(old_level, newest_level(first))

        self.assertEqual(first.api("GET", "/v1/resources/widgets/blue"), widget)
        eventually(lambda: first.api("GET", "/v1/apps/web")["replicas"]["ready"] == 3, "the replicas")
        self.assertEqual([(one["name"], one["stored_by"]) for one in grants], [("report", "root")])
        self.assertEqual(first.api("GET", "/v1/grants")["items"], grants)
        first.cli("app", "update", "web", "--image", "example/web:2")
        first.cli("cluster", "set", "--down-after", "3s")
        home.kill()
        wait_lost(first)
        first.cli("volume", "failover", "sql", "--yes")
        self.assertEqual((files(spare) / "old").read_text(), "before the upgrade")
        self.assertEqual(first.api("GET", "/v1/volumes/sql")["data_id"], data_id)
