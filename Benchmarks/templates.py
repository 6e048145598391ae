#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls, disable-error-code="import-not-found"
"""Counts the templates of a catalogue that give a valid plan: `Benchmarks/templates.py FOLDER`.

FOLDER is a checkout of Coolify, or any other local source of templates. The node is simulated and has no network, so
no registry is contacted: a valid plan says nothing about the images, or about the running application.
Run it as root, after `make build`.
"""

import concurrent.futures
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "Tests/Operations"))
from nodes import Network, Node


def check(node: Node, name: str) -> tuple[str | None, bool]:
    """The template's fault with a sample value for each required variable, and whether it has such variables."""
    template = node.api("GET", f"/v1/templates/{name}")
    required = {variable["name"]: "sample" for variable in template["variables"] if variable["required"]}
    domain = {"domain": "app.example.com"} if template["needs_domain"] else {}
    body = {"template": name, "variables": required, **domain}
    status, reply = node.http("POST", "/v1/apps/app/template?dry_run=true", body)
    return None if status == 200 else reply["detail"], bool(required)


def main(folder: Path) -> None:
    with Network() as network, network.node(runtime="simulated") as node:
        source = node.json("template", "source", "add", "catalogue", folder)
        names = [item["name"] for item in node.api("GET", "/v1/templates")["items"]]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            results = dict(zip(names, pool.map(lambda name: check(node, name), names), strict=True))
    faults = source["skipped"] + [f"{name}: {fault}" for name, (fault, _) in results.items() if fault]
    total = len(names) + len(source["skipped"])
    valid = total - len(faults)
    at_once = sum(not fault and not needs_values for fault, needs_values in results.values())
    print(*faults, sep="\n")
    print(f"valid plans: {valid} of {total} ({valid / total:.1%})")
    print(f"without a value for any variable: {at_once} ({at_once / total:.1%})")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve())
