# SPDX-License-Identifier: Apache-2.0
"""Data that a released program stores, and the checks that it survives an upgrade."""

import contextlib
import re
import shutil
import sqlite3
import sys

from nodes import CHECKOUT, NodeTest, eventually, released
from standbys import files
from upgrades import VERSION, start_upgraded, tasks, wait_for_newest_level

sys.path.append(str(CHECKOUT / "Tests/Released"))
from recordings import lacking

COPY = f"before-{VERSION}"
# Each version may word these columns in its own way.
PROSE = re.compile("message|hint|actions|detail|result")


def opened(folder):
    return contextlib.closing(sqlite3.connect(f"file:{folder}/state.sqlite?mode=ro", uri=True))


def stored_level(folder):
    with opened(folder) as state:
        return state.execute("SELECT schema_version FROM meta").fetchone()[0]


def rows(node):
    """All rows of the node's own copy of the state."""
    with opened(node.data) as state:
        state.execute("BEGIN")
        found = set()
        for (table,) in state.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall():
            cursor = state.execute(f'SELECT * FROM "{table}"')
            kept = [place for place, column in enumerate(cursor.description) if not PROSE.search(column[0])]
            found |= {(table, *(row[place] for place in kept)) for row in cursor}
        return found


class MigrationTest(NodeTest):
    def old_cluster(self, version, count, **options):
        self.version = version
        flags = [] if version == "0.1.0" else ["--min-healthy", "100ms"]
        cluster = self.cluster(count, *flags, programs=released(version), **options)
        self.image = cluster.import_image() if cluster[0].runtime == "containerd" else "example/web:1"
        return cluster

    @property
    def has_secrets_and_routes(self):
        return self.version != "0.1.0"

    def store(self, node, name):
        """Stores one object of each kind that the release has, all with that name."""
        node.cli("config", "set", name, f"text of {name}")
        node.cli("auth", "token", "create", "--name", name, "--role", "viewer")
        node.cli("volume", "create", name)
        (files(node, name) / "note").write_text(name)
        deploy = ["app", "deploy", name, "--image", self.image, "--env", "A=b", "--volume", f"{name}:/data"]
        if self.has_secrets_and_routes:
            node.cli("secret", "set", name, stdin=f"secret of {name}")
            node.cli(*deploy, "--secret", name)
            node.cli("route", "add", f"{name}.test", "--app", name, "--port", "8080", "--https", "off")
        else:
            node.cli(*deploy)

    def user_data(self, node):
        def pick(items, *fields):
            return {item[fields[0]]: {field: item[field] for field in fields} for item in items}

        def listed(kind, *fields):
            return pick(node.api("GET", f"/v1/{kind}")["items"], *fields)

        found = {
            "apps": listed("apps", "name", "release", "vip", "created_at"),
            "services": listed("services", "name", "spec"),
            "configs": listed("configs", "name", "data", "version"),
            "volumes": listed("volumes", "name", "node", "created_at"),
            "tokens": pick(node.json("auth", "token", "ls")["items"], "id", "name", "role", "expires_at"),
        }
        if self.has_secrets_and_routes:
            found["secrets"] = listed("secrets", "name", "version")
            found["routes"] = listed("routes", "url", "app", "port", "version")
        assert all(found.values()), found
        return found

    def assert_kept(self, node, before):
        self.assertEqual(lacking(before, self.user_data(node)), [])
        for name, volume in before["volumes"].items():
            if volume["node"] == node.name:
                self.assertEqual((files(node, name) / "note").read_text(), name)

    def assert_usable(self, node, name):
        """A new container gets the old volume and the old secret."""
        node.cli("app", "update", name, "--env", "A=c")
        self.assertEqual(node.cli("exec", name, "--", "cat", "/data/note").stdout, name)
        if self.has_secrets_and_routes:
            self.assertEqual(node.cli("exec", name, "--", "cat", f"/run/secrets/{name}").stdout, f"secret of {name}")

    def assert_same_tasks(self, node, before):
        eventually(lambda: self.assertEqual(tasks(node), before) or True, "the same containers")

    def assert_upgraded(self, cluster, before):
        """Every node has the old data, takes writes, and ends with the same rows at the newest level."""
        cluster.settled()
        for node in cluster:
            wait_for_newest_level(node)
            node.cli("config", "set", f"after-{node.name}", "new")
            self.assert_kept(node, before)
        for node in cluster.nodes[1:]:
            eventually(lambda n=node: self.assertEqual(rows(n), rows(cluster[0])) or True, "the same state")

    def kill_with_unapplied_entries(self, node):
        """Leaves what a power cut can leave: the log has the objects `late`, and the state only those named `early`."""
        self.store(node, "early")
        node.kill()
        earlier = shutil.copytree(node.data, node.directory / "earlier", ignore=all_but_the_state)
        node.start().settled()
        self.store(node, "late")
        before = self.user_data(node)
        node.kill()
        for file in node.data.glob("state.sqlite*"):
            file.unlink()
        shutil.copytree(earlier, node.data, dirs_exist_ok=True)
        with opened(earlier) as state:
            self.assertEqual(state.execute("SELECT name FROM apps").fetchall(), [("early",)])
        return before

    def upgrade_single_node(self, version, **options):
        cluster = self.old_cluster(version, 1, **options)
        node = cluster[0]
        level = stored_level(node.data)
        before = self.kill_with_unapplied_entries(node)
        start_upgraded([node])
        self.assert_upgraded(cluster, before)
        return node, level


def all_but_the_state(_folder, names):
    return set(names) - {"state.sqlite", "state.sqlite-wal"}
