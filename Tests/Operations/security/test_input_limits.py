# SPDX-License-Identifier: Apache-2.0
"""Files, queries and repositories that are made to be expensive get an answer, and cost the daemon little."""

import contextlib
import json
import os
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from git_servers import SourceTest, compose
from nodes import Node, eventually, run


class InputLimits(SourceTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "100ms", tls=True))

    def tearDown(self):
        status = Path(f"/proc/{self.one.process.pid}/status").read_text()
        self.assertLess(int(status.split("VmHWM:")[1].split()[0]), 200_000, "the daemon's peak memory in kB")

    def cpu_seconds(self):
        fields = Path(f"/proc/{self.one.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def check(self, text, **more):
        return self.one.http("POST", "/v1/compose/check", {"name": "a", "text": text, **more})

    def test_chained_anchors_and_port_ranges_are_rejected(self):
        chain = "x-0: &a0 1\n" + "".join(f"x-{n + 1}: &a{n + 1} {'[' * 990}*a{n}{']' * 990}\n" for n in range(100))
        ports = json.dumps({"services": {"a": {"image": "a", "ports": ["1-65535"] * 20}}})
        for text in (chain, ports):
            status, view = self.check(text)
            self.assertEqual(status, 200, view)
            self.assertIn("refused", [finding["verdict"] for finding in view["findings"]])
        status, report = self.one.http("POST", "/v1/models/check", {"text": chain})
        self.assertEqual((status, report["items"][0]["verdict"]), (200, "fail"), report)
        self.assertEqual(self.check("services: {web: {image: a}}")[1]["services"][0]["image"], "a")

    def test_a_file_that_expands_too_far_names_the_limit(self):
        configs = {f"c{number}": {"content": "$A"} for number in range(30)}
        text = json.dumps({"configs": configs, "services": {"a": {"image": "a", "configs": list(configs)}}})
        status, problem = self.check(text, variables="A=" + "a" * 400_000)
        self.assertEqual(status, 400)
        self.assertIn("more than 8 MiB of output", problem["detail"])

    def test_a_query_with_a_huge_result_names_the_limit(self):
        # JSON writes each of these characters as six bytes.
        status, problem = self.one.http("POST", "/v1/query", {"sql": "select printf('%.*c', 7000000, char(1))"})
        # The encoding takes over a second of CPU time, so on a busy machine the time limit comes first.
        limits = [(400, "the query produced more than 24 MiB of output"), (504, "the query ran longer than 5 s")]
        self.assertIn((status, problem["detail"]), limits)
        self.assertEqual(self.one.api("POST", "/v1/query", {"sql": "select count(*) from nodes"})["rows"], [[1]])

    def test_bodies_that_wait_for_their_share_are_not_read_into_memory(self):
        token = self.one.api("POST", "/v1/tokens", {"name": "a", "role": "operator", "namespace": "a"})["token"]
        head = (
            f"PUT /v1/configs/a HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {token}\r\nContent-Length: 4000001\r\n\r\n"
        )
        request = head.encode() + b" " * 4_000_000
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

        def send(connection):
            # The last byte never comes, so the first body keeps the share and the others wait.
            connection.settimeout(3)
            with contextlib.suppress(TimeoutError):
                connection.sendall(request)

        address = ("127.0.0.1", self.one.api_port)
        connections = [self.enterContext(context.wrap_socket(socket.create_connection(address))) for _ in range(100)]
        with ThreadPoolExecutor(len(connections)) as pool:
            list(pool.map(send, connections))
        # `tearDown` checks the memory.
        self.assertEqual(self.one.http("GET", "/health")[0], 200)

    def test_branches_that_a_source_does_not_need_cost_the_daemon_nothing(self):
        commit = self.repo.push(compose())
        lines = "".join(f"{commit} refs/heads/ticket/{number:06}\n" for number in range(100_000))
        (self.repo.bare / "packed-refs").write_text("# pack-refs with: peeled fully-peeled sorted \n" + lines)
        before = self.cpu_seconds()
        self.set(interval="1h")
        self.deployed(commit)
        self.assertLess(self.cpu_seconds() - before, 3)
        self.set("--preview-domain", "preview.example.com", interval="1h", code=None)
        self.failed("more than 5000 branches")

    def test_the_only_branch_is_the_default_whatever_its_name(self):
        commit = self.repo.push(compose(), branch="live")
        self.set(interval="1h")
        self.deployed(commit)

    def test_git_runs_without_root_and_ends_with_the_daemon(self):
        node = self.node()
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        url = f"git://127.0.0.1:{silent.getsockname()[1]}/silent.git"
        node.api("PUT", "/v1/apps/silent/source", {"git": url})
        silent.settimeout(60)
        with contextlib.closing(silent.accept()[0]):
            (git,) = run("pgrep", "-f", f"^git .*{url}").stdout.split()
            self.assertNotEqual(Path(f"/proc/{git}/status").read_text().split("Uid:")[1].split()[0], "0")
            node.kill()
            eventually(lambda: run("pgrep", "-f", url, code=None).returncode == 1, "git to end", within=20)
