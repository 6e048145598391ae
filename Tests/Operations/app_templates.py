# SPDX-License-Identifier: Apache-2.0
"""Templates for the tests of `hivemind template`."""

from pathlib import Path

from nodes import Node, NodeTest

WIKI = """\
# slogan: Notes for a team.
# category: docs
# tags: wiki, notes
# documentation: https://wiki.example.com
# port: 8080
services:
  web:
    image: ${IMAGE:-wiki:1}
    environment:
      - SERVICE_URL_WIKI_8080
      - ORIGIN=$SERVICE_URL_WIKI
      - DATABASE_URL=postgres://$SERVICE_USER_DB:${SERVICE_PASSWORD_DB}@db/wiki
      - TITLE=${TITLE:-Notes}
    volumes:
      - ./uploads:/uploads
      - type: bind
        source: ./wiki.conf
        target: /etc/wiki.conf
        content: |
          home $HOME
  db:
    image: ${IMAGE}
    exclude_from_hc: true
    environment:
      - PASSWORD=$SERVICE_PASSWORD_DB
    volumes:
      - data:/data
"""


class TemplateTest(NodeTest):
    one: Node

    def folder(self, name: str, files: dict[str, str]) -> Path:
        folder = self.one.directory / name
        folder.mkdir(exist_ok=True)
        for file, text in files.items():
            (folder / file).write_text(text)
        return folder

    def add(self, name: str, location, *flags) -> dict:
        self.addCleanup(self.one.http, "DELETE", f"/v1/template-sources/{name}")
        return self.one.json("template", "source", "add", name, location, *flags)

    def specs(self, app: str) -> dict[str, dict]:
        return {service["name"]: service["spec"] for service in self.one.api("GET", f"/v1/apps/{app}")["services"]}

    def secrets(self, app: str) -> dict[str, int]:
        """The versions of the app's generated secrets, by name."""
        items = self.one.api("GET", "/v1/secrets")["items"]
        return {item["name"]: item["version"] for item in items if item["name"].startswith(f"{app}_")}
