# SPDX-License-Identifier: Apache-2.0
"""Direct upgrades from an old release. slow_migration.py has every release, real containers, crashes and refusals."""

from upgrades import upgrade_directly

from clusters.migrations import COPY, MigrationTest, stored_level


class OldRelease(MigrationTest):
    def test_a_single_node_saves_a_copy_and_applies_the_rest_of_its_log(self):
        node, level = self.upgrade_single_node("0.4.0")
        self.assertEqual(stored_level(node.data / COPY), level)

    def test_a_cluster_is_recovered_on_one_node_and_the_other_copies_its_state(self):
        cluster = self.old_cluster("0.4.0", 2)
        self.store(cluster[1], "shop")
        before = self.user_data(cluster[0])
        upgrade_directly(cluster.nodes)
        self.assert_upgraded(cluster, before)
        self.assertEqual(sum((node.data / COPY).exists() for node in cluster), 1)
