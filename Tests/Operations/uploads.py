# SPDX-License-Identifier: Apache-2.0
"""Projects for `PUT /v1/apps/{name}/project`."""

import io
import tarfile

from nodes import eventually


def member(name, kind, target=""):
    info = tarfile.TarInfo(name)
    info.type, info.linkname = kind, target
    return info


def archive(files, *members, mode="w", bits=0o644):
    """A tar archive of texts by name, and of members without content."""
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode=mode) as tar:
        for name, text in files.items():
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(text.encode()), bits
            tar.addfile(info, io.BytesIO(text.encode()))
        for info in members:
            tar.addfile(info)
    return data.getvalue()


def upload(node, app, body, query="", headers=None):
    """Sends bytes as an archive, and a text as a Compose file. Returns the status and the reply."""
    kind = "application/x-tar" if isinstance(body, bytes) else "application/yaml"
    return node.http("PUT", f"/v1/apps/{app}/project?{query}", body, {"Content-Type": kind, **(headers or {})})


def settled(node, app, namespace="default"):
    """The app, once its rollout has succeeded."""

    def look():
        view = node.api("GET", f"/v1/apps/{app}?namespace={namespace}")
        assert view["rollout"]["state"] == "succeeded", view
        return view

    return eventually(look, f"the rollout of {app}")
