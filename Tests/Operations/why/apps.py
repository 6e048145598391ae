# SPDX-License-Identifier: Apache-2.0
"""Real nodes with shell scripts as apps, which the cases of a test class share."""

from nodes import Cluster, NodeTest, eventually

from why.support import wait_healthy

SERVER = "httpd -f -p 80 -h /etc"
CALLER = 'while :; do timeout 5 wget -qO /dev/null "$URL/hosts" && echo called; sleep 1; done'
# $PAGE is the script that answers every request.
CGI = """mkdir -p /tmp/w/cgi-bin; printf '#!/bin/sh\\n%s\\n' "$PAGE" >/tmp/page; chmod +x /tmp/page
ln -s /tmp/page /tmp/w/cgi-bin/index.cgi; httpd -f -p 80 -h /tmp/w"""
OK = "echo Content-Type: text/plain; echo; echo ok"


class Apps(NodeTest):
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.real = cls.enterClassContext(Cluster(cls.nodes, "--min-healthy", "0s", real=True))
        cls.first, cls.image = cls.real[0], cls.real.import_image("sleeper")
        cls.deploy_all()

    @classmethod
    def deploy(cls, name, script, *flags, route=None):
        flags = ["--image", cls.image, "--stop-timeout", "1s", "--no-wait", *flags]
        cls.first.cli("deploy", name, *flags, "--", "sh", "-c", script)
        if route:
            cls.first.cli("route", "add", f"{name}.test", "--app", name, "--https", "off", "--port", *route)

    def status(self, name, seconds=5):
        words = ["-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", seconds, "--noproxy", "*"]
        path = "/" if name in ("broken", "slow", "canary") else "/hosts"
        return self.first.run("curl", *words, "-H", f"Host: {name}.test", f"http://127.0.0.1{path}", code=None).stdout

    def expect(self, name, status, times=1):
        for _ in range(times):
            eventually(lambda: self.status(name) == status, f"{name} to answer {status}")

    def assert_recovers(self, caller):
        eventually(lambda: "called" in self.first.cli("logs", caller, "--tail", "1").stdout, f"{caller} to get through")
        wait_healthy(self.first, caller, within=20)
