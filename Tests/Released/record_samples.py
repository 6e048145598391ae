# SPDX-License-Identifier: Apache-2.0
"""Collects examples of feature records from the state of a running node, for `records.json`."""

import contextlib
import json
import sqlite3
from pathlib import Path

BYTES_MAX = 20_000
# The last two exist from feature level 7 on.
COLUMNS = ("kind", "name", "value", "sealed", "namespace", "owner")


def fields(value: object, path: str = "") -> set[str]:
    """The path of every field in a JSON value."""
    if isinstance(value, dict):
        return {path}.union(*(fields(item, f"{path}/{key}") for key, item in value.items()))
    if isinstance(value, list):
        return {path}.union(*(fields(item, f"{path}/*") for item in value))
    return {path}


class RecordSamples:
    """Keeps the first record of each kind, and every later one that has a new field."""

    def __init__(self) -> None:
        self.records: list[dict[str, str]] = []
        self.fields: dict[str, set[str]] = {}

    def add(self, record: dict[str, str]) -> None:
        try:
            found = fields(json.loads(record["value"]))
        except ValueError:
            found = {""}
        known = self.fields.setdefault(record["kind"], set())
        if not found <= known and len(record["value"]) <= BYTES_MAX:
            known |= found
            self.records.append(record)

    def read(self, state: str | Path) -> None:
        with contextlib.closing(sqlite3.connect(f"file:{state}?mode=ro", uri=True)) as database:
            if not database.execute("SELECT 1 FROM sqlite_master WHERE name = 'feature_records'").fetchall():
                return
            database.row_factory = sqlite3.Row
            for row in map(dict, database.execute("SELECT * FROM feature_records")):
                self.add({column: row[column] for column in COLUMNS if row.get(column) is not None})

    def add_to(self, path: str | Path) -> None:
        """Several recordings contribute to one file. The newer example of a shape replaces the older one."""
        for record in json.loads(Path(path).read_text()) if Path(path).exists() else []:
            self.add(record)
        lines = [json.dumps(record) for record in sorted(self.records, key=lambda record: record["kind"])]
        Path(path).write_text("[\n" + ",\n".join(lines) + "\n]\n")
