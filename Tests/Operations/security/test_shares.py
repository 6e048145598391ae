# SPDX-License-Identifier: Apache-2.0
"""Work of one namespace that hangs does not delay another namespace. slow_shares.py has the other cases."""

import scanners
from nodes import Cluster, NodeTest, eventually


class SharedNode(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms", real=True))
        cls.one = cls.nodes[0]
        scanners.import_image(cls.one, "idle:1", scanners.busybox())

    def deploy(self, namespace, *flags, name="web", image="idle:1"):
        self.addCleanup(self.one.discard, "app", "delete", name, "--yes", "-n", namespace)
        self.one.cli("app", "deploy", name, "--image", image, "-n", namespace, *flags)


class Backups(SharedNode):
    def back_up(self, namespace, volume, **fields):
        (directory := self.one.directory / f"backups-{volume}").mkdir()
        path = f"/v1/volumes/{volume}/backups?namespace={namespace}&now=true"
        self.one.api("PUT", path, {"schedule": "0 3 1 1 *", "directory": str(directory), **fields})
        return directory

    def test_hung_hooks_do_not_delay_the_backup_of_another_namespace(self):
        self.deploy("team", "-v", "a:/a", "-v", "b:/b", "-v", "c:/c")
        self.deploy("shop", "-v", "data:/data")
        # Backups that share a snapshot would start together.
        hung = [self.back_up("team", name, before=f"touch /a/{name}; sleep 600", freeze=False) for name in "abc"]

        def started_hooks():
            return len(self.one.cli("exec", "-n", "team", "web", "--", "ls", "/a").stdout.split())

        eventually(lambda: started_hooks() == 2, "two hooks")
        directory = self.back_up("shop", "data")
        eventually(lambda: list(directory.glob("*.tar")), "the other namespace's backup")
        self.assertEqual(started_hooks(), 2)
        self.assertEqual([file for place in hung for file in place.glob("*.tar")], [])
