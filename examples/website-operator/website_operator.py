#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An operator that runs an app for each Website resource. See docs/guides/operators.md."""

import http.client
import json
import os
import socket
import time
from pathlib import Path
from typing import Any

JSON = dict[str, Any]
WEBSITES = "/v1/resources/websites.example.com"
FINALIZER = "example.com/site-directory"


class APIError(Exception):
    def __init__(self, problem: JSON) -> None:
        super().__init__(problem["detail"])
        self.status: int = problem["status"]


def send(method: str, path: str, body: JSON | None = None) -> http.client.HTTPResponse:
    headers = {"Content-Type": "application/json", "Connection": "close"}
    # The cluster replaces a container's token regularly, so read it for each request.
    if token_file := os.environ.get("HIVEMIND_TOKEN_FILE"):
        headers["Authorization"] = f"Bearer {Path(token_file).read_text().strip()}"
    connection = http.client.HTTPConnection("hivemind")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(120)
    connection.sock.connect(os.environ.get("HIVEMIND_SOCKET", "/run/hivemind/hivemind.sock"))
    connection.request(method, path, None if body is None else json.dumps(body), headers)
    reply = connection.getresponse()
    if reply.status >= 400:
        raise APIError(json.load(reply))
    return reply


def call(method: str, path: str, body: JSON | None = None, missing_ok: bool = False) -> JSON:
    try:
        with send(method, path, body) as reply:
            result: JSON = json.loads(reply.read() or "{}")
    except APIError as error:
        if missing_ok and error.status == 404:
            return {}
        raise
    return result


def reconcile(namespace: str, name: str) -> bool:
    """Makes the cluster match one Website, and returns whether it does. It is safe to repeat."""
    app, scope = f"site-{name}", f"?namespace={namespace}"
    # An event may be out of date by now, so act on the current resource.
    if not (site := call("GET", f"{WEBSITES}/{name}{scope}", missing_ok=True)):
        return True
    meta = site["metadata"]
    finalizers: list[str] = meta.get("finalizers", [])

    def set_finalizers(names: list[str]) -> None:
        # With the version, this fails instead of overwriting a newer list.
        change = {"resourceVersion": meta["resourceVersion"], "finalizers": names}
        call("PATCH", f"{WEBSITES}/{name}{scope}", {"metadata": change})

    if "deletionTimestamp" in meta:
        if FINALIZER in finalizers:
            # The cluster deletes the owned app. Everything else is the finalizer's job.
            call("DELETE", f"/v1/configs/sites/{name}{scope}", missing_ok=True)
            set_finalizers([other for other in finalizers if other != FINALIZER])
        return True
    if FINALIZER not in finalizers:
        set_finalizers([*finalizers, FINALIZER])
        return True  # This write comes back as an event.
    try:
        replicas = call("PUT", f"/v1/apps/{app}{scope}", {"services": [{"name": app, **site["spec"]}]})["replicas"]
        call("PUT", f"{WEBSITES}/{name}/apps/{app}{scope}")
        call("PUT", f"/v1/configs/sites/{name}{scope}", {"data": f"{app}.{namespace}.hive.internal"})
        status = {"phase": "Ready" if replicas["ready"] == site["spec"]["replicas"] else "Deploying"}
    except APIError as error:
        status = {"phase": "Failed", "message": str(error)}
    call("PUT", f"{WEBSITES}/{name}/status{scope}", {"status": {**status, "observedGeneration": meta["generation"]}})
    return status["phase"] == "Ready"


def run() -> None:
    listing = call("GET", WEBSITES)
    pending = {(site["metadata"]["namespace"], site["metadata"]["name"]) for site in listing["items"]}
    # A bookmark comes first, and then every few seconds. Each one also retries the pending sites.
    with send("GET", f"{WEBSITES}?watch=true&after={listing['index']}") as events:
        for event in map(json.loads, events):
            if event["type"] == "ERROR":
                raise APIError(event["object"])
            if event["type"] != "BOOKMARK":
                pending.add((event["object"]["metadata"]["namespace"], event["object"]["metadata"]["name"]))
            for key in sorted(pending):
                try:
                    if reconcile(*key):
                        pending.remove(key)
                except APIError as error:
                    print(f"{key}: {error}", flush=True)


if __name__ == "__main__":
    while True:
        try:
            run()
        except (APIError, OSError, ValueError, http.client.HTTPException) as failure:
            print(f"listing again: {failure}", flush=True)
        time.sleep(1)
