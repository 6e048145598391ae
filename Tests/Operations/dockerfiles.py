# SPDX-License-Identifier: Apache-2.0
"""A node with a Docker socket and the image `base:1`, for the tests of builds that a client starts."""

import json
import re
import tempfile
from pathlib import Path

from assembled_images import busybox_image
from docker_clients import CACHE, docker_node
from nodes import Network, NodeTest

MODERN = {
    "Dockerfile": """# syntax=docker/dockerfile:1
ARG TAG
FROM --platform=$BUILDPLATFORM base:${TAG:-1} AS first
ARG TARGETOS
COPY --exclude=*.md files /files
RUN --mount=type=secret,id=token,env=TOKEN --mount=type=cache,target=/c --mount=from=extra,target=/e <<END
echo $TARGETOS $TOKEN $(cat /e/note) $(ls /files) >/result
END
FROM base:1
COPY --link --chmod=644 --from=first /result /result
""",
    ".dockerignore": "files/kept\n",
    "Dockerfile.dockerignore": "files/*\n!files/kept\n!files/*.md\n",
    "files/kept": "",
    "files/ignored": "",
    "files/excluded.md": "",
    "extra/note": "extra",
    "token": "secret",
}
MODERN_RESULT = "linux secret extra kept\n"


def sent_bytes(log):
    """The largest transfer of a context. Before the first byte, BuildKit prints only the elapsed time."""
    units = {"B": 1, "kB": 1e3, "MB": 1e6}
    transfers = re.findall(r"transferring context: ([\d.]+)([kM]?B)", log)
    return max(float(size) * units[unit] for size, unit in transfers)


class DockerfileTest(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Network())
        node = cls.net.node("--min-healthy", "100ms", env={"XDG_CACHE_HOME": str(CACHE.parent)})
        cls.one = docker_node(node).start()
        cls.one.cli("image", "import", busybox_image(cls.one.directory / "base.tar", "base:1"))

    def context(self, files):
        """A new directory with the files. A dictionary is written as JSON."""
        directory = Path(tempfile.mkdtemp(dir=self.one.directory))
        for name, content in files.items():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            (directory / name).write_text(content if isinstance(content, str) else json.dumps(content))
        return directory

    def buildx(self, *words, **options):
        assert (CACHE / "docker-buildx").exists(), "run scripts/setup test"
        return self.one.run(CACHE / "docker-buildx", *words, **options)

    def read(self, image, path):
        return self.one.cli("run", "--rm", "--entrypoint", "cat", image, "--", path).stdout
