# SPDX-License-Identifier: Apache-2.0
"""OpenID Connect providers on loopback: Debian's glewlwyd, and a mock that signs whatever a test asks for."""

import base64
import contextlib
import hashlib
import hmac
import http.cookiejar
import json
import os
import secrets
import shutil
import sqlite3
import ssl
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from nodes import eventually, free_port, temporary_directory

GLEWLWYD = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "hivemind/glewlwyd")
PASSWORD = "correct horse"
CLIENT_SECRET = "client-secret-4711"


def openssl(*words, stdin=b""):
    return subprocess.run(["openssl", *map(str, words)], input=stdin, capture_output=True, check=True).stdout


def encode(data):
    data = data if isinstance(data, bytes) else json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Key:
    """A signing key for RS256 or ES256."""

    def __init__(self, directory, algorithm="RS256"):
        self.algorithm, self.id = algorithm, secrets.token_hex(4)
        self.path = directory / f"{self.id}.pem"
        kind = ["RSA"] if algorithm == "RS256" else ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]
        openssl("genpkey", "-algorithm", *kind, "-out", self.path)
        self.pem = openssl("pkey", "-in", self.path, "-pubout")
        der = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")
        if algorithm == "RS256":
            self.jwk = {"kty": "RSA", "n": encode(der[-261:-5]), "e": "AQAB", "kid": self.id}
        else:
            self.jwk = {"kty": "EC", "crv": "P-256", "x": encode(der[-64:-32]), "y": encode(der[-32:]), "kid": self.id}

    def sign(self, data):
        signature = openssl("dgst", "-sha256", "-sign", self.path, stdin=data)
        if self.algorithm == "RS256":
            return signature
        numbers = signature[4 : 4 + signature[3]], signature[6 + signature[3] :]
        return b"".join(int.from_bytes(number).to_bytes(32) for number in numbers)


class MockIssuer(ThreadingHTTPServer):
    """`reply` is the reply of the token endpoint. While `gate` is clear, every request hangs."""

    def __init__(self, tls=False, address="127.0.0.1"):
        super().__init__((address, 0), MockHandler)
        self.directory, self.gate, self.requests = temporary_directory(), threading.Event(), []
        self.url = f"{'https' if tls else 'http'}://{address}:{self.server_port}"
        self.keys, self.reply, self.user = [Key(self.directory)], {"error": "authorization_pending"}, {}
        names = ["authorization_endpoint", "token_endpoint", "device_authorization_endpoint", "userinfo_endpoint"]
        self.discovery = {"issuer": self.url} | {name: f"{self.url}/{name}" for name in [*names, "jwks_uri"]}
        if tls:
            self.ca = self.directory / "ca.pem"
            subject = ["-subj", "/CN=issuer", "-addext", "subjectAltName=IP:127.0.0.1"]
            openssl("req", "-x509", "-key", self.keys[0].path, *subject, "-out", self.ca)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.ca, self.keys[0].path)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.gate.set()
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def __exit__(self, *_):
        self.gate.set()
        self.shutdown()
        self.server_close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def handle_error(self, *_):
        """Clients hang up on requests that wait at the gate."""

    def token(self, key=None, header=None, **claims):
        """A valid token, changed by the arguments. A claim that is None is left out."""
        key, now = key or self.keys[0], int(time.time())
        valid = {"iss": self.url, "aud": "hivemind", "sub": "repo:acme/shop:main", "iat": now, "exp": now + 600}
        claims = valid | {"jti": secrets.token_hex(8)} | claims
        header = {"alg": key.algorithm, "kid": key.id} | (header or {})
        text = f"{encode(header)}.{encode({name: value for name, value in claims.items() if value is not None})}"
        if header["alg"] == "HS256":
            return f"{text}.{encode(hmac.digest(key.pem, text.encode(), hashlib.sha256))}"
        return f"{text}.{'' if header['alg'] == 'none' else encode(key.sign(text.encode()))}"


class MockHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        issuer = self.server
        form = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        issuer.requests.append((self.path, dict(urllib.parse.parse_qsl(form)), self.headers.get("Authorization")))
        issuer.gate.wait()
        device = {"device_code": "d.1", "user_code": "ABCD", "verification_uri": issuer.url, "interval": 1}
        reply = {
            "/.well-known/openid-configuration": issuer.discovery,
            "/jwks_uri": {"keys": [{"kty": "RSA", "n": "!"}, *(key.jwk for key in issuer.keys)]},
            "/device_authorization_endpoint": device,
            "/token_endpoint": issuer.reply,
            "/userinfo_endpoint": issuer.user,
        }.get(self.path)
        self.send_response(404 if reply is None else reply.get("status", 400 if "error" in reply else 200))
        body = json.dumps(reply).encode()
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


class Glewlwyd:
    """Has the confidential client `hivemind`, the public client `public`, and the users in `groups`."""

    def __init__(self, groups, redirect_uris):
        assert GLEWLWYD.exists(), "glewlwyd is missing; run: scripts/setup test"
        self.directory, port = temporary_directory(), free_port()
        self.root = f"http://127.0.0.1:{port}"
        self.url = f"{self.root}/api/oidc"
        with contextlib.closing(sqlite3.connect(self.directory / "db")) as database:
            schema = (GLEWLWYD / "usr/share/dbconfig-common/data/glewlwyd/install/sqlite3").read_text()
            field = '"data-format":{"groups":{"multiple":true,"read":true,"write":true},"picture"'
            database.executescript("PRAGMA synchronous = OFF;" + schema.replace('"data-format":{"picture"', field))
        # It serves no symbolic links that leave its directory.
        shutil.copytree("/usr/share/glewlwyd/webapp", self.directory / "pages", ignore=lambda *_: ["config.json"])
        shutil.copy("/usr/share/glewlwyd/templates/config.json", self.directory / "pages")
        modules = {"user": "user", "client": "client", "user_auth_scheme": "scheme", "plugin": "plugin"}
        settings = {f"{name}_module_path": f"{GLEWLWYD}/usr/lib/glewlwyd/{path}" for name, path in modules.items()}
        settings |= {"port": port, "bind_address": "127.0.0.1", "external_url": self.root, "login_url": "login.html"}
        settings |= {"api_prefix": "api", "static_files_path": f"{self.directory}/pages/", "cookie_secure": 0}
        settings |= {"user_middleware_module_path": str(self.directory), "log_mode": "console", "log_level": "DEBUG"}
        types = {"html": "text/html", "js": "text/javascript", "css": "text/css", "json": "application/json"}
        entries = ",".join(f'{{extension=".{name}"; mime_type="{kind}"}}' for name, kind in types.items())
        lines = [f"{name}={json.dumps(value)}" for name, value in settings.items()]
        lines += [f'database={{type="sqlite3"; path="{self.directory}/db"}}', f"static_files_mime_types=({entries})"]
        (self.directory / "conf").write_text("\n".join(lines) + "\n")
        with (self.directory / "log").open("w") as log:
            command = [GLEWLWYD / "usr/bin/glewlwyd", "-c", self.directory / "conf"]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            self.configure(groups, redirect_uris)
        except BaseException as error:
            error.add_note((self.directory / "log").read_text())
            self.__exit__()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def configure(self, groups, redirect_uris):
        admin, key = eventually(lambda: self.log_in("admin", "password"), "glewlwyd"), Key(self.directory)
        claim = {"name": "groups", "user-property": "groups", "type": "string", "mandatory": True, "on-demand": False}
        parameters = {"iss": self.url, "jwt-type": "rsa", "jwt-key-size": "256", "allowed-scope": ["openid"]}
        parameters |= {"key": key.path.read_text(), "cert": key.pem.decode(), "jwks-show": True, "claims": [claim]}
        parameters |= {f"auth-type-{kind}-enabled": True for kind in ("code", "device", "refresh")}
        parameters |= {"pkce-allowed": True, "pkce-required": True, "device-authorization-interval": 1}
        parameters |= {"email-claim": "mandatory", "access-token-duration": 600, "code-duration": 600}
        admin("POST", "/api/mod/plugin/", {"module": "oidc", "name": "oidc", "parameters": parameters})
        admin("PUT", "/api/scope/openid", {"display_name": "Open ID", "password_required": True, "scheme": {}})
        client = {"redirect_uri": redirect_uris, "authorization_type": ["code", "device_authorization"], "scope": []}
        secret = {"password": CLIENT_SECRET, "token_endpoint_auth_method": ["client_secret_basic"]}
        admin("POST", "/api/client/", client | {"client_id": "hivemind", "confidential": True} | secret)
        admin("POST", "/api/client/", client | {"client_id": "public", "confidential": False})
        for name, own in groups.items():
            user = {"username": name, "email": f"{name}@example.com", "password": PASSWORD, "groups": own}
            admin("POST", "/api/user/", user | {"scope": ["openid", "g_profile"]})

    def log_in(self, user, password=PASSWORD):
        """Returns a function that sends requests as this user, and returns the URL at which they end."""
        cookies = urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar())
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), cookies)

        def send(method, path, body=None):
            data = body and json.dumps(body).encode()
            request = urllib.request.Request(
                self.root + path, data, {"Content-Type": "application/json"}, method=method
            )
            with opener.open(request, timeout=60) as reply:
                return reply.url

        send("POST", "/api/auth/", {"username": user, "password": password})
        return send

    def approve(self, user, client, code):
        """Sends the requests of the login page for a user who approves a device."""
        send = self.log_in(user)
        send("PUT", f"/api/auth/grant/{client}", {"scope": "openid"})
        assert "deviceComplete" in (url := send("GET", f"/api/oidc/device?code={code}&g_continue")), url
