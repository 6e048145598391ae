# SPDX-License-Identifier: Apache-2.0
"""`cluster backup` and `cluster restore` with the directories that a Compose project mounts from its node."""

import os
import shutil
import socket

from databases import bucket_server
from disasters import (
    FILES_IMAGE,
    KEYS,
    delete_data,
    endpoint,
    import_files_image,
    items,
    recovery_code,
    restore_command,
    stop_machines,
    successor,
)
from nodes import PROGRAMS, NodeTest, eventually, released
from projects import RARELY


def tree(root):
    """The owner, mode and content of everything below a directory."""
    found = {}
    for path in [root, *root.rglob("*")]:
        status = path.lstat()
        content = path.readlink() if path.is_symlink() else path.read_bytes() if path.is_file() else None
        found[path] = (status.st_uid, status.st_gid, status.st_mode, content)
    return found


def host_paths(view):
    return {piece["name"]: piece["status"] for piece in view["pieces"] if piece.get("host_path")}


class ProjectDirectories(NodeTest):
    def deploy(self, node, services):
        """Returns the project's directory."""
        project = node.directory / "shop"
        project.mkdir(exist_ok=True)
        lines = [f"  {name}: {{image: {FILES_IMAGE}, {settings}}}" for name, settings in services.items()]
        (project / "compose.yaml").write_text("\n".join(["services:", *lines, ""]))
        import_files_image(node)
        node.cli("up", "--file", project / "compose.yaml", "--yes")
        return project

    def test_directories_come_back_and_other_paths_are_named(self):
        network = self.network()
        old, new = (network.node("--min-healthy", "0s", name=name).start() for name in ("old", "new"))
        target, outside, project = old.directory / "target", old.directory / "outside", old.directory / "shop"
        data, rows, media, single = (project / name for name in ("data", "db/rows", "media", "app.db"))
        rows.mkdir(parents=True)
        single.write_text("one file")
        with socket.socket(socket.AF_UNIX) as control:
            control.bind(str(old.directory / "control"))
        others = f"{outside}:/outside, ./app.db:/app.db, ./media:/media, {old.directory}/control:/control"
        services = {
            "web": 'volumes: [./data:/data], ports: ["8080:8080"]',
            "db": f"volumes: [./data:/shared, ./db/rows:/data, {others}], environment: [WRITE=1]",
        }
        self.deploy(old, services)
        (data / "note").write_text("the only copy")
        (data / "link").symlink_to("note")
        for path, mode in ((data / "note", 0o640), (data, 0o750), (rows.parent, 0o710)):
            os.chown(path, 1234, 4321)
            path.chmod(mode)
        eventually(lambda: (rows / "files/1").exists(), "the first write")
        before, first = tree(data), (rows / "files/1").read_text()

        report = old.cli("doctor").stdout
        for path in (data, rows, media, single):
            self.assertIn(f"directory `{path}`", report)
        self.assertRegex(report, f"`{outside}` .* left out")
        self.assertNotIn("control", report)
        old.cli("cluster", "backup", "exclude", media)
        old.cli("cluster", "backup", "exclude", old.directory / "unknown", code=6)
        old.cli("cluster", "backup", "exclude", outside)
        view = old.json("cluster", "backup", "--to", target)
        expected = {data: "done", rows: "done", media: "skipped", outside: "skipped", single: "done"}
        expected = {str(path): status for path, status in expected.items()}
        self.assertEqual(host_paths(view["run"]), expected)
        self.assertEqual(host_paths(old.json("cluster", "backup", "ls")), expected)
        self.assertEqual(set(host_paths(old.json("cluster", "backup", "--test")["run"]).values()), {"done"})
        risks = {risk["name"]: risk for risk in old.json("cluster", "risks")["items"]}
        self.assertEqual(risks[str(rows)]["if_all_die"]["amount"], "uncertain")
        self.assertNotIn("while its files changed", risks[str(rows)]["risk"])
        self.assertNotRegex(old.cli("doctor").stdout, f"{data}|{media}")
        self.assertEqual(old.json("volume", "ls")["items"], [])
        old.cli("down", "--file", project / "compose.yaml", "--volumes", "--yes")
        self.assertEqual(tree(data), before)
        stop_machines([old])
        delete_data([old])

        shutil.rmtree(rows.parent)
        single.unlink()
        (data / "note").write_text("newer")
        command = [*restore_command(new, target, view["recovery_code"]), "--force"]
        plan = new.json(*command, "--dry-run")
        self.assertIn("already has files", items(plan)["volume", str(data)]["reason"]["message"])
        self.assertIn("data_at", items(plan)["volume", str(rows)])
        left_out = {note.split("`")[1] for note in plan["notes"] if "is left out" in note}
        self.assertEqual(left_out - {str(old.directory / "control")}, {str(outside), str(media)})
        self.assertIn(f"`{data}` already has files", new.cli(*command, code=1).stderr)
        self.assertEqual((data / "note").read_text(), "newer")
        self.assertEqual([task for task in new.json("ps", "shop")["items"] if task["state"] == "running"], [])

        shutil.rmtree(data)
        self.assertEqual(new.json(*command)["state"], "done")
        self.assertEqual((tree(data), (rows / "files/1").read_text()), (before, first))
        self.assertEqual(tree(rows.parent)[rows.parent][:3], (1234, 4321, 0o40710))
        self.assertEqual(single.read_text(), "one file")
        self.assertEqual(list(project.rglob(".hivemind-*")), [])
        self.assertEqual(eventually(lambda: new.get(f"http://{new.address}:8080/note")), "the only copy")

        shutil.rmtree(data)
        self.assertIn("no longer exists", new.cli("cluster", "backup", code=1).stderr)
        pieces = {piece["name"]: piece for piece in new.json("cluster", "backup", "ls")["pieces"]}
        self.assertEqual((pieces[str(data)]["status"], pieces[str(rows)]["status"]), ("failed", "done"))
        self.assertIn("at", pieces[str(data)])

    def test_a_directory_of_another_node_returns_to_a_node_that_suits_its_service(self):
        old = self.real_cluster(2, "--min-healthy", "0s")
        leader, (other,) = old.leader(), old.followers()
        project, target = other.directory / "shop", leader.directory / "target"
        (project / "data").mkdir(parents=True)
        (project / "data/note").write_text("the only copy")
        import_files_image(leader)
        leader.cli("node", "label", other.name, "disk=large")
        # Docker Compose marks its containers with this label.
        flags = ["--label", f"com.docker.compose.project.working_dir={project}", "--volume", f"{project}/data:/data"]
        leader.cli("deploy", "web", "--image", FILES_IMAGE, *flags, "--constraint", "node.labels.disk==large")
        view = leader.json("cluster", "backup", "--to", target)
        self.assertEqual(host_paths(view["run"]), {f"{project}/data": "done"})
        stop_machines(old.nodes)
        shutil.rmtree(project)

        new = self.keep(successor(old, "north", "south"))
        leader, (other,) = new.leader(), new.followers()
        leader.cli("node", "label", other.name, "disk=large")
        report = leader.json(*restore_command(leader, target, recovery_code(old)), "--force")
        self.assertEqual(items(report)["volume", f"{project}/data"]["node"], other.name)
        self.assertIn(f"runs only on node `{other.name}`", " ".join(report["notes"]))
        self.assertEqual(leader.cli("exec", "web", "--", "cat", "/data/note").stdout, "the only copy")

    def test_a_schedule_includes_the_directory_of_a_stopped_app_that_an_older_version_deployed(self):
        network = self.network()
        server = self.enterContext(bucket_server(network))
        old = network.node("--min-healthy", "0s", name="old", programs=released("0.4.0")).start()
        data = self.deploy(old, {"web": "volumes: [./data:/data]"}) / "data"
        (data / "note").write_text("the only copy")
        old.cli("stop", "shop")
        old.programs = PROGRAMS
        old.restart()
        eventually(lambda: f"directory `{data}`" in old.cli("doctor", code=None).stdout, "the finding")
        old.cli("secret", "set", "keys", stdin=KEYS)
        flags = ["--credentials", "keys", "--endpoint", endpoint(server), "--schedule", RARELY]
        code = old.json("cluster", "backup", "--to", "s3://backups/prod", *flags)["recovery_code"]
        eventually(lambda: host_paths(old.json("cluster", "backup", "ls")) == {str(data): "done"}, "the first backup")
        self.assertNotIn(str(data), old.cli("doctor", code=None).stdout)
        stop_machines([old])
        shutil.rmtree(data.parent)

        new = network.node("--min-healthy", "0s", name="new").start()
        new.cli(*restore_command(new, "s3://backups/prod", code, server), "--force")
        new.cli("start", "shop")
        self.assertEqual(new.cli("exec", "shop/web", "--", "cat", "/data/note").stdout, "the only copy")
