# SPDX-License-Identifier: Apache-2.0
"""`down`, `prune` and `cluster backup` keep what cannot come back."""

import json
import shutil

from disasters import FILES_IMAGE, import_files_image
from nodes import NodeTest, eventually


class NothingLost(NodeTest):
    def setUp(self):
        self.one = self.network().node("--min-healthy", "0s").start()
        self.project = self.one.directory / "shop"
        self.project.mkdir()
        import_files_image(self.one)

    def up(self, service, files, **rest):
        compose = {"services": {"web": {"image": FILES_IMAGE, **service}}, **rest}
        for name, text in {**files, "compose.yaml": json.dumps(compose)}.items():
            (self.project / name).write_text(text)
        self.one.cli("up", self.project)

    def names(self, noun):
        return sorted(item["name"] for item in self.one.json(noun, "ls")["items"])

    def test_down_and_prune_delete_the_only_copy_only_on_request(self):
        node, secrets = self.one, ["same", "replaced", "lost"]
        service = {"volumes": ["data:/data", "/cache"], "secrets": secrets}
        sources = {name: {"file": name} for name in secrets}
        self.up(service, dict.fromkeys(secrets, "first"), volumes={"data": {}}, secrets=sources)
        node.cli("secret", "set", "shop.replaced", stdin="second")
        (self.project / "lost").unlink()
        node.cli("down", self.project, "--dry-run")
        self.assertIn("secret rm shop.lost shop.replaced", node.cli("down", self.project).stderr)
        self.assertEqual(self.names("secret"), ["shop.lost", "shop.replaced"])

        items = node.api("GET", "/v1/system/prune?volumes=true&all=true")["items"]
        answer = node.api("POST", "/v1/system/prune", {"items": items})["items"]
        self.assertEqual([item["name"] for item in answer if "refusal" not in item], ["shop-web-cache"])
        self.assertIn("nothing to remove", node.cli("system", "prune", "--volumes", "--yes").stdout)
        self.assertIn("1 image and 1 volume", node.cli("system", "prune", "--volumes", "--all", "--yes").stdout)
        eventually(lambda: not self.names("volume"), "the deletion of the volumes")
        node.cli("down", self.project, "--volumes")
        self.assertEqual(self.names("secret"), [])

    def test_a_backup_has_the_mounted_files_and_fails_for_a_path_that_it_lacks(self):
        node, outside = self.one, self.one.directory / "uploads"
        mounts = ["./app.db:/app.db", "./app.conf:/app.conf:ro", "./kept.conf:/kept.conf:ro", f"{outside}:/data"]
        self.up({"volumes": mounts}, {"app.db": "rows ", "app.conf": "setting ", "kept.conf": "old "})
        (self.project / "app.conf").chmod(0o640)
        (outside / "photo").write_text("photo")
        failed = node.cli("cluster", "backup", "--to", node.directory / "target", code=1)
        self.assertIn(f"cluster backup include {outside}", failed.stderr)
        self.assertRegex(failed.stdout, r"app\.db .* backed up")
        node.cli("cluster", "backup", "include", outside)
        node.cli("cluster", "backup")

        node.cli("app", "rm", "shop", "--yes")
        shutil.rmtree(outside)
        for name in ("app.db", "app.conf"):
            (self.project / name).unlink()
        (self.project / "kept.conf").write_text("new ")
        node.cli("cluster", "restore", "--app", "shop", "--yes")
        files = node.cli("exec", "shop", "--", "cat", "/app.db", "/app.conf", "/kept.conf", "/data/photo").stdout
        self.assertEqual(files, "rows setting new photo")
        self.assertEqual((self.project / "app.conf").stat().st_mode, 0o100640)
