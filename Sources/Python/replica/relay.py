# SPDX-License-Identifier: Apache-2.0
"""An S3 server on loopback that signs pgBackRest's requests and forwards them to a bucket.

pgBackRest therefore needs no keys. The relay also puts the cause of an error into the status line, which pgBackRest prints.
"""

import contextlib
import functools
import hmac
import http.client
import http.server
import re
import secrets
import socketserver
import threading
from typing import Any
from urllib.parse import parse_qsl, unquote

from .bucket import BODY_HEADERS, Bucket, NoResponse, elements, error_code
from .settings import Fault

# pgBackRest sends a large file in parts, whose size grows with that of the file.
BODY_BYTES_MAX = 256 << 20
SENT = BODY_HEADERS | {"range"}
RETURNED = {"content-range", "content-type", "etag", "last-modified"}
# By the access key that pgBackRest sends. Other containers of the task share loopback, but do not know it.
buckets: dict[str, Bucket] = {}


@functools.cache
def access_key(purpose: str) -> str:
    return secrets.token_hex(16)


def register(purpose: str, bucket: Bucket) -> str:
    """Returns the access key for a bucket. A running backup continues with the new keys of the same purpose."""
    buckets[access_key(purpose)] = bucket
    return access_key(purpose)


@functools.cache
def port() -> int:
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=[3600], daemon=True).start()
    return server.server_address[1]


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    timeout = 900
    upstream: tuple[Bucket, http.client.HTTPConnection] | None = None

    def handle(self) -> None:
        # pgBackRest repeats a request whose connection breaks.
        with contextlib.suppress(OSError, http.client.HTTPException):
            super().handle()
        if self.upstream:
            self.upstream[1].close()

    def log_message(self, *_: Any) -> None:
        pass

    def forward(self) -> None:
        given = "".join(re.findall(r"Credential=(\w+)/", self.headers.get("authorization", ""), re.ASCII))
        bucket = next((one for key, one in list(buckets.items()) if hmac.compare_digest(key, given)), None)
        path, _, text = self.path.partition("?")
        name, _, key = unquote(path).removeprefix("/").partition("/")
        query, length = dict(parse_qsl(text, keep_blank_values=True)), int(self.headers.get("content-length", 0))
        if not bucket or name != bucket.name or not 0 <= length <= BODY_BYTES_MAX:
            self.close_connection = True
            return self.answer(403, "the relay does not know this bucket")
        body = self.rfile.read(length)
        try:
            if self.command == "POST" and "delete" in query:
                # The daemon sees no bodies, so it can check only the deletion of single objects.
                for one in elements("Key", body):
                    self.delete(bucket, one)
                return self.answer(200, "OK", b"<DeleteResult></DeleteResult>")
            self.copy(bucket, self.send(bucket, self.command, key, query, body))
        except Fault as fault:
            self.answer(503 if isinstance(fault, NoResponse) else 400, str(fault))

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

    def send(self, bucket: Bucket, method: str, key: str, query: Any, body: bytes) -> http.client.HTTPResponse:
        if not self.upstream or self.upstream[0] is not bucket:
            self.upstream = bucket, bucket.client()
        client, is_reused = self.upstream[1], self.upstream[1].sock is not None
        headers = {name: self.headers[name] for name in SENT if name in self.headers and method == self.command}
        try:
            return bucket.send(client, method, key, query, body, headers)
        except NoResponse:
            if not is_reused:
                raise
        # The server may have closed the idle connection.
        return bucket.send(client, method, key, query, body, headers)

    def delete(self, bucket: Bucket, key: str) -> None:
        response = self.send(bucket, "DELETE", key, {}, b"")
        code = error_code(response.read())
        if response.status >= 300 and response.status != 404:
            raise (NoResponse if response.status >= 500 else Fault)(bucket.refusal(response.status, code))

    def copy(self, bucket: Bucket, response: http.client.HTTPResponse) -> None:
        if response.status >= 300:
            code = error_code(content := response.read())
            # pgBackRest would take a missing bucket for a missing file.
            status = 400 if code == "NoSuchBucket" else response.status
            return self.answer(status, bucket.refusal(response.status, code), content[:2000])
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() in RETURNED:
                self.send_header(name, value)
        size = "0" if response.status == 204 else response.getheader("content-length")
        self.send_header(*(("content-length", size) if size else ("transfer-encoding", "chunked")))
        self.end_headers()
        while piece := response.read(1 << 18):
            self.wfile.write(piece if size else b"%x\r\n%b\r\n" % (len(piece), piece))
        if response.length:
            raise http.client.IncompleteRead(b"", response.length)
        if not size and self.command != "HEAD":
            self.wfile.write(b"0\r\n\r\n")

    def answer(self, status: int, reason: str, content: bytes = b"") -> None:
        self.send_response_only(status, re.sub(r"[^ -~]", "?", reason)[:400])
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content)
