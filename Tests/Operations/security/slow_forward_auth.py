# SPDX-License-Identifier: Apache-2.0
"""Chromium logs in to an app through the real oauth2-proxy, as the how-to shows."""

import json
import re
import urllib.parse
from pathlib import Path

from assembled_images import PATH, busybox_image
from databases import CACHE
from issuers import MockHandler, MockIssuer
from manual.reader import PageTest
from nodes import eventually, needs, run

# isort: split
from browser import Browser

PROGRAM = CACHE / "oauth2-proxy/bin/oauth2-proxy"
IMAGE = "quay.io/oauth2-proxy/oauth2-proxy:v7.15.1"
SITE = {
    "site/cgi-bin/index.cgi": b'#!/bin/sh\necho "Content-Type: text/html"; echo; echo "<h1>$HTTP_X_AUTH_REQUEST_EMAIL</h1>"'
}


class LoginPage(MockHandler):
    """One click logs Ada in."""

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path == "/jwks_uri":
            return self.reply("application/json", json.dumps({"keys": [key.jwk for key in self.server.keys]}))
        if path != "/authorization_endpoint":
            return super().do_GET()
        asked = dict(urllib.parse.parse_qsl(query))
        token = self.server.token(aud=asked["client_id"], email="ada@example.com", nonce=asked.get("nonce"))
        self.server.reply = {"access_token": "a", "token_type": "Bearer", "id_token": token}
        back = f"{asked['redirect_uri']}?{urllib.parse.urlencode({'code': 'c', 'state': asked['state']})}"
        return self.reply("text/html", f'<a href="{back}">Log in</a>')

    def reply(self, kind, text):
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.end_headers()
        self.wfile.write(text.encode())


class OAuth2Proxy(PageTest):
    def test_a_visitor_logs_in_and_the_app_learns_the_user(self):
        needs(PROGRAM, "oauth2-proxy")
        reader = self.reader("guides/routes.md#forward-authentication", nodes=2, real=True, acme=True)
        one = reader.nodes[0]
        issuer = self.enterContext(MockIssuer(address=reader.cluster.network.gateway))
        issuer.RequestHandlerClass = LoginPage
        reader.replace["https://login.example.com"] = issuer.url
        loader = re.search(r"interpreter: /(\S+)]", run("readelf", "-l", PROGRAM).stdout)[1]
        program = {"bin/oauth2-proxy": PROGRAM.read_bytes(), loader: Path("/", loader).read_bytes()}
        images = {
            IMAGE: (program, ["oauth2-proxy"]),
            "registry.example.com/admin:1.0": (SITE, ["httpd", "-f", "-p", "8080", "-h", "/site"]),
        }
        for name, (files, command) in images.items():
            path = busybox_image(one.directory / "image.tar", name, files=files, Cmd=command, Env=[f"PATH={PATH}"])
            one.cli("image", "import", path)
        reader.write(".env", f"CLIENT_SECRET=sesame\nCOOKIE_SECRET={'0' * 32}\n")
        reader.sh("hivemind route acme --email ops@example.com")
        reader.follow(until="stop login")

        names = f"--host-resolver-rules=MAP admin.example.com {reader.nodes[1].address}"
        with Browser(one.directory, one.enter, flags=[names, "--ignore-certificate-errors"]) as browser:
            browser.open("https://admin.example.com/?page=2")
            eventually(lambda: browser.texts("a") == ["Log in"], "the provider's page")
            browser.click("a")
            eventually(lambda: not browser.texts("a[href*=callback]") and browser.texts("h1, .box"), "the next page")
            self.assertEqual(browser.texts("h1"), ["ada@example.com"], reader.sh("hivemind logs admin"))
            self.assertEqual(browser.run("location.href"), "https://admin.example.com/?page=2")
            forged = "fetch('/', {headers: {'X-Auth-Request-Email': 'eve'}}).then(reply => reply.text())"
            self.assertEqual(browser.run(forged).strip(), "<h1>ada@example.com</h1>")
        reader.follow()
