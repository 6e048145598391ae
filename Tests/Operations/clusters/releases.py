# SPDX-License-Identifier: Apache-2.0
"""Signs and serves release folders."""

import functools
import http.server
import os
import threading

from nodes import CHECKOUT, run
from upgrades import UpgradeTest


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class ReleaseTest(UpgradeTest):
    @classmethod
    def setUpClass(cls):
        cls.served = cls.directory()
        handler = functools.partial(QuietHandler, directory=cls.served)
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever).start()
        cls.addClassCleanup(server.shutdown)
        cls.address = f"http://127.0.0.1:{server.server_port}"

    @classmethod
    def environment(cls, **variables):
        """Without proxies and without the user's keys."""
        return {"PATH": os.environ["PATH"], "HOME": str(cls.served)} | {k: str(v) for k, v in variables.items()}

    @classmethod
    def sign(cls, folder, publisher, **variables):
        """The publisher is a directory, in which the first call creates a key."""
        run(CHECKOUT / "packaging/sign", folder, env=cls.environment(XDG_DATA_HOME=publisher, **variables))
        return folder

    def url(self, folder):
        return f"{self.address}/{folder.name}"

    def files(self, root):
        return {path: path.stat().st_mtime_ns for path in root.rglob("*")}
