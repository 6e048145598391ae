#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Runs SeaweedFS behind a proxy that rejects the signatures that Amazon S3 rejects.

The proxy takes its address, the keys and the TLS settings from the flags of SeaweedFS. This process becomes SeaweedFS, and
the proxy ends with it. The rules are those of "Signature Calculations for the Authorization Header"
in the Amazon S3 API Reference.
"""

import argparse
import base64
import contextlib
import ctypes
import hashlib
import hmac
import http.client
import http.server
import json
import os
import re
import signal
import socket
import ssl
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from email.message import Message
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote_to_bytes

SKEW_SECONDS_MAX = 900
AUTHORIZATION = re.compile(
    r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=([0-9a-f]{64})"
)
CHUNKED = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
TLS_FLAGS = ("-s3.port.https=", "-s3.cert.file=", "-s3.key.file=")
PR_SET_PDEATHSIG = 1


class Rejected(Exception):
    def __init__(self, status: int, code: str, message: str) -> None:
        super().__init__(f"{code}: {message}")
        self.status, self.code, self.message = status, code, message


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


@dataclass
class Signer:
    secret: str
    stamp: str
    scope: str

    def sign(self, algorithm: str, *lines: str) -> str:
        code = f"AWS4{self.secret}".encode()
        for part in [*self.scope.split("/"), "\n".join([algorithm, self.stamp, self.scope, *lines])]:
            code = hmac.digest(code, part.encode(), "sha256")
        return code.hex()


@dataclass
class Request:
    method: str
    # The path and the query, as they were sent.
    target: str
    headers: Message
    body: bytes

    def canonical(self, names: list[str]) -> bytes:
        """Amazon decodes the path and the query, and encodes them again. It does not normalize the path."""
        path, _, query = self.target.partition("?")
        fields = [field.replace("+", " ").partition("=")[::2] for field in query.split("&") if field]
        pairs = sorted([quote(unquote_to_bytes(text), safe="") for text in field] for field in fields)
        values = [",".join(" ".join(value.split()) for value in self.headers.get_all(name, [])) for name in names]
        lines = [self.method, quote(unquote_to_bytes(path.replace("+", " "))), "&".join(map("=".join, pairs))]
        lines += [f"{name}:{value}" for name, value in zip(names, values, strict=True)]
        return "\n".join([*lines, "", ";".join(names), self.headers["x-amz-content-sha256"]]).encode("latin-1")


@dataclass
class Rules:
    # The secret key of each access key.
    secrets: dict[str, str]
    # For the database tools of 0.4.0.
    accepts_unsigned_md5: bool = False
    region: str = "us-east-1"

    def check(self, request: Request, now: float) -> None:
        found = AUTHORIZATION.fullmatch(request.headers["authorization"])
        if not found:
            raise Rejected(400, "AuthorizationHeaderMalformed", "the header cannot be parsed")
        key, scope, listed, signature = found.groups()
        stamp = self.checked_stamp(request, now)
        if scope != f"{stamp[:8]}/{self.region}/s3/aws4_request":
            raise Rejected(400, "AuthorizationHeaderMalformed", f"the scope {scope} is wrong")
        if key not in self.secrets:
            raise Rejected(403, "InvalidAccessKeyId", "the access key is unknown")
        if "x-amz-content-sha256" not in request.headers:
            raise Rejected(400, "InvalidRequest", "x-amz-content-sha256 is missing")
        names = sorted(listed.split(";"))
        if unsigned := self.required_headers(request) - set(names):
            raise Rejected(403, "AccessDenied", f"these headers are not signed: {', '.join(sorted(unsigned))}")
        signer = Signer(self.secrets[key], stamp, scope)
        if signer.sign("AWS4-HMAC-SHA256", sha256(request.canonical(names))) != signature:
            raise Rejected(403, "SignatureDoesNotMatch", "the signature of the request is wrong")
        self.check_body(request, signer, signature)

    def checked_stamp(self, request: Request, now: float) -> str:
        stamp = request.headers.get("x-amz-date", "")
        if not re.fullmatch(r"\d{8}T\d{6}Z", stamp):
            raise Rejected(403, "AccessDenied", "x-amz-date is missing or invalid")
        if abs(datetime.strptime(stamp, "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC).timestamp() - now) > SKEW_SECONDS_MAX:
            raise Rejected(403, "RequestTimeTooSkewed", "the time of the request is more than 15 minutes off")
        return stamp

    def required_headers(self, request: Request) -> set[str]:
        """The S3 reference requires Content-MD5, and the IAM guide requires Content-Type."""
        present = {name.lower() for name in request.headers}
        required = {name for name in present if name.startswith("x-amz-") or name in ("content-md5", "content-type")}
        # The S3 library of restic signs no Content-Type, and the S3 reference allows that.
        if "minio-go" in request.headers.get("user-agent", ""):
            required.discard("content-type")
        if self.accepts_unsigned_md5:
            required.discard("content-md5")
        return required | {"host"}

    def check_body(self, request: Request, signer: Signer, signature: str) -> None:
        content, digest = request.body, request.headers["x-amz-content-sha256"]
        if digest == CHUNKED:
            content = b"".join(signed_chunks(content, signer, signature))
            if request.headers["x-amz-decoded-content-length"] != str(len(content)):
                raise Rejected(400, "IncompleteBody", "x-amz-decoded-content-length is wrong")
        elif digest not in ("UNSIGNED-PAYLOAD", sha256(content)):
            raise Rejected(400, "XAmzContentSHA256Mismatch", "x-amz-content-sha256 is not that of the body")
        md5 = base64.b64encode(hashlib.md5(content, usedforsecurity=False).digest()).decode()
        if request.headers.get("content-md5", md5) != md5:
            raise Rejected(400, "BadDigest", "Content-MD5 is not that of the body")


def signed_chunks(body: bytes, signer: Signer, signature: str) -> Iterator[bytes]:
    """restic sends these without TLS. The signature of each chunk depends on the one before it."""
    header, position = re.compile(rb"([0-9a-f]+);chunk-signature=(\w+)\r\n"), 0
    while found := header.match(body, position):
        chunk = body[found.end() : found.end() + int(found[1], 16)]
        signature = signer.sign("AWS4-HMAC-SHA256-PAYLOAD", signature, sha256(b""), sha256(chunk))
        if found[2].decode() != signature:
            raise Rejected(403, "SignatureDoesNotMatch", "the signature of a chunk is wrong")
        if not chunk:
            return
        yield chunk
        position = found.end() + len(chunk) + 2
    raise Rejected(400, "IncompleteBody", "the last chunk is missing")


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    rules: Rules
    upstream: tuple[str, int]

    def handle(self) -> None:
        # While SeaweedFS is not running, clients see a broken connection.
        with contextlib.suppress(OSError, http.client.HTTPException):
            super().handle()

    def log_message(self, *_: Any) -> None:
        pass

    def check_and_forward(self) -> None:
        # The base class merges the slashes at the start of `self.path`.
        target = self.requestline.split()[1]
        request = Request(self.command, target, self.headers, self.rfile.read(int(self.headers["content-length"] or 0)))
        try:
            if "transfer-encoding" in self.headers:
                self.close_connection = True
                raise Rejected(501, "NotImplemented", "Transfer-Encoding is not supported")
            # SeaweedFS decides what an anonymous client may do.
            if "authorization" in self.headers:
                self.rules.check(request, time.time())
        except Rejected as error:
            print(f"rejected {self.command} {target}: {error}", file=sys.stderr, flush=True)
            body = f"<Error><Code>{error.code}</Code><Message>{error.message}</Message></Error>".encode()
            self.reply(error.status, [("Content-Type", "application/xml")], body)
        else:
            self.forward(request)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = check_and_forward

    def forward(self, request: Request) -> None:
        with contextlib.closing(http.client.HTTPConnection(*self.upstream)) as client:
            client.putrequest(request.method, request.target, skip_host=True, skip_accept_encoding=True)
            for name, value in request.headers.items():
                client.putheader(name, value)
            # SeaweedFS can reject a request before it has read the body.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                client.endheaders(request.body)
            response = client.getresponse()
            self.reply(response.status, response.getheaders(), response.read())

    def reply(self, status: int, headers: list[tuple[str, str]], body: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("connection", "transfer-encoding"):
                self.send_header(name, value)
        if all(name.lower() != "content-length" for name, _ in headers):
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def server_bind(self) -> None:
        # The base class would look up the name of the address.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()


def serve(port: int, flags: dict[str, str]) -> None:
    if "-s3.port.https" in flags:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(flags["-s3.cert.file"], flags["-s3.key.file"])
        secure = Server((flags["-ip"], int(flags["-s3.port.https"])), Proxy)
        secure.socket = context.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=secure.serve_forever, daemon=True).start()
    Server((flags["-ip"], port), Proxy).serve_forever()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=8333)
    parser.add_argument("--accept-unsigned-md5", action="store_true")
    parser.add_argument("command", nargs=argparse.REMAINDER, help="weed server -FLAG=VALUE...")
    options = parser.parse_args()
    flags = {"-s3.port": "8334"} | dict(word.split("=", 1) for word in options.command if "=" in word)
    identities = json.loads(Path(flags["-s3.config"]).read_text())["identities"]
    secrets = {keys["accessKey"]: keys["secretKey"] for one in identities for keys in one["credentials"]}
    Proxy.rules = Rules(secrets, options.accept_unsigned_md5)
    Proxy.upstream = flags["-ip"], int(flags["-s3.port"])
    parent = os.getpid()
    if os.fork():
        words = [word for word in options.command if not word.startswith(TLS_FLAGS)]
        os.execvp(words[0], [*words, f"-s3.port={flags['-s3.port']}"])
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() == parent:
        serve(options.port, flags)


if __name__ == "__main__":
    main()
