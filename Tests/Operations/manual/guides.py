# SPDX-License-Identifier: Apache-2.0
"""What the tests of the guides share."""

import http.server
import threading

from databases import CACHE, bucket_server
from nodes import eventually, needs

from .reader import PageTest

WEB = "hivemind deploy web --image registry.example.com/web:1.0"
SHOP = "hivemind deploy shop --image registry.example.com/shop:1.0"
NOTES = "hivemind deploy notes --image registry.example.com/notes:1.0 --volume notes:/data"
COMPOSE = "services:\n  web:\n    image: registry.example.com/shop:1.0\n    restart: always\n"


class Receiver(http.server.BaseHTTPRequestHandler):
    """Accepts notifications, logs and traces."""

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class GuideTest(PageTest):
    def page(self, path, *commands, **options):
        """A reader who has already run `commands`."""
        reader = self.reader(path, **options)
        for command in commands:
            reader.sh(command)
        return reader

    def receiver(self, reader):
        server = self.enterContext(http.server.ThreadingHTTPServer((reader.cluster.network.gateway, 0), Receiver))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return "{}:{}".format(*server.server_address)

    def bucket(self, reader):
        """Starts an S3 server, stores its keys as the reader's own, and returns its URL."""
        needs(CACHE / "backup-tools/bin/weed", "SeaweedFS")
        server = self.enterContext(bucket_server(reader.cluster.network))
        reader.sh("mkdir ~/.aws; printf 'test\\nsesame\\n' >~/.aws/credentials")
        return f"http://{server.address}:8333"

    def backup_directory(self, reader):
        (directory := reader.nodes[0].directory / "backups").mkdir()
        reader.replace["/mnt/backups"] = directory

    def lose(self, reader, node):
        node.kill()
        eventually(lambda: " down " in reader.sh("hivemind node ls"), f"{node.name} down")

    def place_on(self, reader, name, command):
        """Runs a deploy while only one node accepts tasks."""
        others = [node.name for node in reader.nodes if node.name != name]
        reader.sh("".join(f"hivemind node cordon {other}; " for other in others) + command)
        reader.sh("; ".join(f"hivemind node uncordon {other}" for other in others))
