# SPDX-License-Identifier: Apache-2.0
"""The steps of `record` for cluster backups and data IDs. A simulated node copies no files, so they need a real one."""

import hashlib
import json
import shutil
from pathlib import Path
from typing import Any

from assembled_images import tar
from disasters import recovery_code, restore_command, volume_path
from nodes import Cluster, Node, eventually, run
from record_samples import RecordSamples

IMAGE = "recorded.test/idle:1"
# An image with busybox would take a megabyte of the recording. This program for x86-64 only waits.
IDLE = 'void _start(void) { for (;;) __asm__ volatile("mov $34, %%eax; syscall" ::: "rax", "rcx", "r11"); }'
PROJECT = f"""\
services:
  web:
    image: {IMAGE}
    stop_grace_period: 1s
    environment: {{GREETING: hello}}
    secrets: [word]
    configs: [{{source: motd, target: /motd}}]
    volumes: ["data:/data", "cache:/cache"]
    x-hivemind:
      schedules:
        clean: {{schedule: "@yearly", command: [/idle]}}
volumes:
  data:
  cache:
configs:
  motd: {{content: welcome}}
secrets:
  word: {{external: true}}
"""
# A restore brings the directories of a project back to the same path.
DIARY = Path("/tmp/hmt-recorded-diary")
DIARY_PROJECT = f"""\
services:
  web:
    image: {IMAGE}
    stop_grace_period: 1s
    volumes: ["./pages:/pages"]
"""
# These answers must be the same after a restore.
PATHS = ["/v1/apps/shop/project", "/v1/configs/note", "/v1/crons/shop-clean", "/v1/routes/shop.example.com"]
PATHS += ["/v1/quotas/team", "/v1/volumes/shop-data", "/v1/volumes/ledger?namespace=team"]


def import_idle_image(node: Node) -> None:
    flags = ["-static", "-nostdlib", "-Os", "-s", "-Wl,--build-id=none"]
    node.run("cc", *flags, "-x", "c", "-o", "idle", "-", stdin=IDLE)
    layer = tar({"idle": (node.directory / "idle").read_bytes()})
    layers = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
    config = {"architecture": "amd64", "os": "linux", "config": {"Cmd": ["/idle"]}, "rootfs": layers}
    manifest = [{"Config": "config.json", "RepoTags": [IMAGE], "Layers": ["layer.tar"]}]
    texts = {"config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    (node.directory / "idle.tar").write_bytes(tar({"layer.tar": layer, **texts}))
    node.cli("image", "import", "idle.tar")


def deploy_diary(node: Node) -> None:
    (DIARY / "pages").mkdir(parents=True)
    (DIARY / "pages/one").write_text("pages")
    (DIARY / "compose.yaml").write_text(DIARY_PROJECT)
    node.cli("up", "--file", DIARY / "compose.yaml", "--project-name", "diary")


def back_up_cluster(cluster: Cluster, work: Path, samples: RecordSamples) -> None:
    """Writes two backups to WORK/target, and WORK/facts.json with the recovery code and what a restore must bring."""
    node = cluster[0]
    import_idle_image(node)
    node.cli("secret", "set", "word", stdin="swordfish")
    node.cli("config", "set", "note", "kept")
    node.cli("quota", "set", "team", "--apps", "3")
    (node.directory / "compose.yaml").write_text(PROJECT)
    node.cli("up", "--project-name", "shop")
    node.cli("route", "create", "shop.example.com", "--app", "shop", "--port", "80", "--https", "off")
    node.cli("volume", "create", "ledger", "--namespace", "team")
    (volume_path([node], "ledger", "team") / "row").write_text("42")
    (volume_path([node], "shop-cache") / "left-out").touch()
    data = volume_path([node], "shop-data")
    fill = "mkdir notes; echo first >notes/one; chmod 640 notes/one; chown 70:71 notes/one; ln -s notes/one link"
    run("sh", "-ec", fill, cwd=data)
    node.cli("cluster", "backup", "exclude", "shop-cache")
    deploy_diary(node)
    (media := node.directory / "media").mkdir()
    node.cli("deploy", "gallery", "--image", IMAGE, "--volume", f"{media}:/media", "--stop-timeout", "1s")
    node.cli("cluster", "backup", "exclude", media)
    samples.read(node.data / "state.sqlite")
    node.cli("app", "rm", "gallery", "--yes")

    target = ["--to", work / "target", "--schedule", "@yearly", "--keep", "3", "--now"]
    first = node.json("cluster", "backup", *target, timeout=300)
    (data / "notes/one").write_text("second\n")
    node.cli("cluster", "backup", timeout=300)
    node.cli("cluster", "backup", "--test", timeout=300)
    samples.read(node.data / "state.sqlite")
    facts = {"recovery_code": recovery_code(cluster), "first_backup_ended": first["run"]["finished_at"]}
    facts["answers"] = {path: node.api("GET", path) for path in PATHS}
    facts["project_directory"] = str(DIARY)
    (work / "facts.json").write_text(json.dumps(facts))
    node.kill()
    shutil.rmtree(DIARY)


def use_data_ids(node: Node, work: Path, samples: RecordSamples) -> dict[str, Any]:
    """Restores WORK/target, and takes a volume through each change of its data. Returns the volumes by name."""
    code = json.loads((work / "facts.json").read_text())["recovery_code"]
    node.cli(*restore_command(node, work / "target", code), "--force", timeout=300)
    samples.read(node.data / "state.sqlite")
    node.cli("app", "rm", "diary", "--yes")
    shutil.rmtree(DIARY)
    node.cli("cluster", "backup", "--off")
    node.cli("app", "rm", "shop", "--yes")
    (target := work / "backups").mkdir()

    def volume() -> dict[str, Any]:
        return dict(node.api("GET", "/v1/volumes/orders"))

    def back_up(row: str) -> None:
        (volume_path([node], "orders") / "row").write_text(row)
        before = node.http("GET", "/v1/volumes/orders/backups")[1].get("last_at")
        rule = ["--schedule", "@yearly", "--test-schedule", "@yearly", "--keep", "1", "--to", target]
        node.cli("volume", "backup", "orders", *rule, "--now")
        eventually(lambda: node.api("GET", "/v1/volumes/orders/backups").get("last_at") != before, "the backup")

    node.cli("volume", "create", "orders")
    back_up("expired")
    tested = "SELECT name FROM feature_records WHERE kind = 'volume_backup_test'"
    eventually(lambda: node.json("query", tested)["rows"], "the test of the backup")
    samples.read(node.data / "state.sqlite")
    back_up("earlier data")

    folder = volume_path([node], "orders").parent
    away = folder.rename(node.directory / "away")
    eventually(lambda: volume().get("lost"), "the missing data")
    away.rename(folder)
    eventually(lambda: not volume().get("lost"), "the data that is back")
    shutil.rmtree(folder)
    shutil.copytree(volume_path([node], "shop-data").parent, folder, symlinks=True)
    eventually(lambda: "other data" in volume().get("lost", {}).get("message", ""), "the foreign data")
    node.cli("volume", "rm", "orders", "--yes", code=7)
    node.cli("volume", "restore", "orders", "--empty", "--yes")
    back_up("present data")
    node.cli("volume", "restore", "orders", "--from", "latest", "--yes")
    node.cli("volume", "rename", "shop-data", "renamed")
    samples.read(node.data / "state.sqlite")
    return {one["name"]: one for one in node.json("volume", "ls", "--namespace", "default")["items"]}
