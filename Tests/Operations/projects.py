# SPDX-License-Identifier: Apache-2.0
"""Compose projects for test_project.py and slow_project.py."""

import json

from nodes import eventually

# Once in four years, so that only a trigger starts a run.
RARELY = "7 3 29 2 *"


class Project:
    """A directory with a Compose file. `web` is its first service, and `extra` that service's `x-hivemind`."""

    def __init__(self, node, name, image="web:1", **web):
        self.node, self.name, self.extra = node, name, {}
        self.path = node.directory / name / "compose.yaml"
        self.path.parent.mkdir(exist_ok=True)
        self.web = {"image": image, "x-hivemind": self.extra, **web}
        self.file = {"name": name, "services": {"web": self.web}, "volumes": {"data": {}}}

    def cli(self, *words, **options):
        return self.node.cli(*words, "-f", self.path, **options)

    def up(self, *flags, **options):
        self.path.write_text(json.dumps(self.file, indent=1))
        return self.cli("up", *flags, **options)

    def get(self, path=""):
        return self.node.api("GET", f"/v1/apps/{self.name}{path}")

    def tasks(self):
        return sorted(task["id"] for task in self.node.api("GET", f"/v1/tasks?app={self.name}")["items"])

    def crons(self):
        items = self.node.api("GET", "/v1/crons?consistency=linearizable")["items"]
        return {cron["name"]: cron for cron in items if cron["name"].startswith(f"{self.name}-")}

    def backups(self):
        _, view = self.node.http("GET", f"/v1/volumes/{self.name}-data/backups")
        return {item["rule"]["directory"]: item["rule"] for item in view.get("schedules", [])}

    def standby(self):
        return self.node.http("GET", f"/v1/volumes/{self.name}-data/standby")[1].get("rule")

    def directory(self, name):
        (path := self.path.parent / name).mkdir()
        return str(path)

    def run_schedule(self, name):
        """Triggers a schedule and returns the finished job."""
        job = self.node.api("POST", f"/v1/crons/{name}/trigger")["id"]
        return eventually(lambda: (view := self.node.api("GET", f"/v1/jobs/{job}")).get("ended_at") and view)
