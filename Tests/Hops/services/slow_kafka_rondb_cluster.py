# SPDX-License-Identifier: Apache-2.0
"""`hops kafka` and `hops rondb` on services that Hivemind runs, from the node and from a container."""

import tarfile
from pathlib import Path

from services import slow_internal_mode, test_rondb


class OnClusterTest(slow_internal_mode.InternalTest):
    def run_service(self, name, *options, command):
        """Runs a command in a container that has this machine's /usr."""
        archive = self.directory / "root.tar"
        with tarfile.open(archive, "w") as tar:
            for link in ("bin", "lib", "lib64"):
                entry = tarfile.TarInfo(link)
                entry.type, entry.linkname = tarfile.SYMTYPE, f"usr/{link}"
                tar.addfile(entry)
            tar.add(Path(__file__).parents[1] / "brokers.py", "brokers.py")
            # MariaDB's installer looks up the user root.
            tar.add("/etc/passwd", "etc/passwd")
        self.hivemind("image", "import", archive, "hops.invalid/host:1")
        image = ["--image=hops.invalid/host:1", "--volume=/usr:/usr:ro", "--stop-timeout=1s"]
        self.hivemind("app", "deploy", name, *image, *options, "--", "/bin/sh", "-c", command)

    def test_each_broker_is_reached_through_its_own_port_forward(self):
        def deploy(*names):
            command = f"exec /usr/bin/python3 /brokers.py $HIVEMIND_REPLICA {' '.join(names)}"
            self.run_service(
                "events", "--label=hops.service=kafka", "--replicas=2", "--health-tcp=9092", command=command
            )

        deploy("1.events", f"2.events.{self.namespace}.hive.internal")
        self.assertEqual(self.json("kafka", "lag", "loader", "--timeout=2m")["totalLag"], 45)
        self.assertEqual(self.json("kafka", "describe", "rides", "--timeout=2m")["missing"], [])
        self.expect_inside(
            {"kafka lag loader": (0, "Total lag: 45"), "status --timeout 1m": (0, "2 brokers, 2 topics")}
        )
        deploy("1.events", "localhost")
        self.assertIn("hops terminal", self.fails("kafka", "lag", "loader", "--timeout=2m", code=3))

    def test_mariadb_is_found_by_its_usual_name(self):
        settings = "--no-defaults --user=root --skip-grant-tables --skip-name-resolve --innodb-log-file-size=4M"
        # The read-only check of `rondb query` needs the system tables.
        install = f"mariadb-install-db {settings} --datadir=/tmp/data --force --skip-test-db"
        command = f"{install} && exec /usr/sbin/mariadbd {settings} --datadir=/tmp/data --socket=/tmp/socket"
        self.run_service("mysqld", "--tmpfs=/tmp", "--health-tcp=3306", command=command)
        self.assertEqual(self.json("rondb", "query", "SELECT 6 * 7 AS n"), [{"n": 42}])
        self.expect_inside(
            {"rondb status": (0, "Health: healthy"), "status --timeout 1m": (0, "rondb.*healthy.*MariaDB")}
        )


class StoreOnClusterTest(test_rondb.OnlineTables, slow_internal_mode.InternalTest):
    def setUp(self):
        super().setUp()
        self.setup_store("--no-python")
