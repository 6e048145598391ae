# SPDX-License-Identifier: Apache-2.0
"""`hops serve`, its HTTP API and the client for --host."""

import http.client
import http.server
import json
import re
import shutil
import signal
import socket
import subprocess
import threading
from urllib.parse import urlsplit

import jsonschema
import openapi_spec_validator
from support import HOPS, TOOLS, HopsTest, wait_until

READ, WRITE = "read-key-0123456789", "write-key-0123456789"
GROUP = {"name": "g", "primaryKey": ["id"], "features": [{"name": "id", "type": "bigint"}]}


class ServerTest(HopsTest):
    def use(self, *arguments, **options):
        self.server = self.serve(*arguments, **options)
        self.env.pop("HOPS_STORE", None)
        self.env["HOPS_HOST"] = self.server.url
        return self.server

    def use_keys(self):
        files = [
            "--read-key-file",
            self.write("r", READ + "\n"),
            "--write-key-file",
            self.write("w", f"x{WRITE}\n{WRITE}"),
        ]
        return self.use(*files)

    def connect(self):
        connection = http.client.HTTPConnection(urlsplit(self.server.url).netloc, timeout=120)
        self.addCleanup(connection.close)
        return connection

    def request(self, method, path, body=None, key=None, headers=None):
        """Returns the status and the JSON of the response, and keeps its headers in `self.headers`."""
        connection = self.connect()
        headers = (headers or {}) | ({"Authorization": f"Bearer {key}"} if key else {})
        connection.request(method, path, json.dumps(body) if isinstance(body, (dict, list)) else body, headers)
        response = connection.getresponse()
        self.headers = response.headers
        return response.status, json.loads(response.read())

    def raw(self, data):
        address = urlsplit(self.server.url)
        connection = self.enterContext(socket.create_connection((address.hostname, address.port), timeout=120))
        connection.sendall(data)
        return connection

    def transfers(self):
        return list((self.store / "transfers").iterdir())


class APITests(ServerTest):
    def test_commands_print_the_same_locally_and_remotely(self):
        self.write("rows.csv", "id,text\n" + "".join(f"{n},{'é' * 200}\n" for n in range(2000)))
        script = [
            ["fg", "create", "g", "--primary-key", "id", "--features", "id:bigint,text:string", "--online"],
            ["fg", "insert", "g", "--file", "rows.csv"],
            ["fg", "insert", "g", "--file", "absent.csv"],
            ["fg", "insert", "g"],
            ["fg", "list"],
            ["fg", "preview", "g", "--n", 2000, "--json"],
            ["job", "list"],
            ["fg", "list", "--project", "other"],
            ["fg", "list", "--project", "a/b"],
            *(["fg", "info", name] for name in ["", "..", "a/b?c#d%e +", "é\n"]),
        ]

        def run(*options):
            results = (self.run_hops(*words, *options, stdin='{"id": -1}') for words in script)
            timeless = re.compile(r"(?m)(SUCCEEDED|FAILED) +\d{4}-.*$")
            return [(result.returncode, timeless.sub(r"\1", result.stdout), result.stderr) for result in results]

        local = run("--store", self.directory / "local")
        self.assertEqual([code for code, _, _ in local], [0, 0, 6, 0, 0, 0, 0, 0, 2, 6, 6, 6, 6])
        self.assertEqual(run("--host", self.serve().url), local)
        self.assertEqual(self.transfers(), [])

    def test_the_name_of_a_column_is_no_command_for_duckdb(self):
        self.use_keys()
        query = {"sql": 'SELECT 1 AS "a\n\x03\n.shell touch ran\n"', "format": "csv"}
        status, reply = self.request("POST", "/v1/online/query", query, READ)
        self.assertFalse((self.directory / "ran").exists())
        self.assertEqual(status, 400)
        self.assertIn("U+0003", str(reply))

    def test_no_command_hangs_on_a_stopped_server(self):
        self.use().send_signal(signal.SIGSTOP)
        unlimited = [["fg", "list"], ["deployment", "status", "m"], ["hdfs", "ls"], ["rondb", "query", "SELECT 1"]]
        limited = [["hdfs", "status"], ["hdfs", "du"], ["rondb", "status"], ["rondb", "query", "SELECT 1"]]
        commands = [(self.start(*words), "10s") for words in unlimited]
        commands += [(self.start(*words, "--timeout=1s"), "the timeout") for words in limited]
        for process, limit in commands:
            _, errors = process.communicate(timeout=100)
            self.assertEqual(process.returncode, 10, errors)
            self.assertRegex(errors, rf"(?m)^error: the feature store at .* did not respond within {limit}$")

    def test_a_slow_operation_of_a_healthy_server_has_no_limit(self):
        self.use()
        self.assertEqual(len(self.json("rondb", "query", "SELECT sleep_ms(13000)")), 1)

    def test_job_list_shows_the_newest_run(self):
        self.use()
        self.hops("fg", "create", "g", "--primary-key=id", "--features=id:bigint")
        self.insert("g", {"id": 1})
        self.assertRegex(self.hops("job", "list"), r"NAME +TYPE +CREATOR +STATUS +SUBMITTED\n.*\n.* SUCCEEDED +\d{4}-")
        self.fails("fg", "insert", "g", stdin='{"id": "text"}')
        self.assertIn(" FAILED ", self.hops("job", "list"))

    def test_openapi_is_valid_and_describes_the_replies(self):
        self.use()
        _, document = self.request("GET", "/v1/openapi.json")
        openapi_spec_validator.validate(document)
        incomplete = [name for name, schema in document["components"]["schemas"].items() if "x-incomplete" in schema]
        self.assertEqual(incomplete, [], "make the enums of these types CaseIterable")
        self.assertNotIn("x-incomplete", json.dumps(document))

        def validate(value, part):
            schema = part["content"]["application/json"]["schema"]
            jsonschema.validate(value, schema | {"components": document["components"]})

        for method, path, body in [
            ("post", "/v1/groups", GROUP),
            ("post", "/v1/groups/{name}/rows", {"rows": [{"id": 1}]}),
            *(("get", "/v1/groups/{name}" + rest, None) for rest in ["", "/rows", "/commits"]),
            *(("get", path, None) for path in ["/v1/groups", "/v1/jobs", "/v1/health", "/v1/projects"]),
        ]:
            status, reply = self.request(method.upper(), path.format(name="g"), body)
            self.assertEqual(status, 200, reply)
            validate(reply, document["paths"][path][method]["responses"]["200"])
            if body:
                validate(body, document["paths"][path][method]["requestBody"])
        create = document["paths"]["/v1/groups"]["post"]
        self.assertRaises(jsonschema.ValidationError, validate, GROUP | {"version": "one"}, create["requestBody"])
        self.assertRaises(jsonschema.ValidationError, validate, {"name": "g"}, create["responses"]["200"])
        validate(self.request("POST", "/v1/groups", GROUP)[1], create["responses"]["default"])

    def test_every_operation_needs_the_key_that_openapi_names(self):
        self.use_keys()
        for path, operations in self.request("GET", "/v1/openapi.json")[1]["paths"].items():
            for method, operation in operations.items():
                target = method.upper(), path.replace("{", "").replace("}", "")
                with self.subTest(target):
                    expected = 200 if path == "/v1/health" else 401
                    self.assertEqual([self.request(*target, key=key)[0] for key in (None, READ * 2)], [expected] * 2)
                    self.assertEqual(self.request(*target, key=READ)[0] == 403, operation["x-access"] == "write")
        create = ["fg", "create", "g", "--primary-key", "id"]
        self.assertIn("needs an API key", self.fails(*create, code=4))
        self.assertIn("may only read", self.fails(*create, "--api-key", READ, code=5))
        self.hops(*create, env={"HOPS_API_KEY": WRITE})
        self.assertNotIn(WRITE, self.server.log.read_text())

    def test_a_saved_key_goes_only_to_the_saved_host(self):
        url = self.use_keys().url
        del self.env["HOPS_HOST"]
        (self.directory / ".hops").mkdir()
        self.write(".hops/config", f"host: {url}\napi_key: {READ}\n")
        self.assertEqual(self.json("fg", "list"), [])
        self.assertIn("needs an API key", self.fails("fg", "list", "--host", url.replace("127.0.0.1", "localhost")))

    def test_without_keys_only_this_machine_is_served(self):
        self.assertIn("without API keys", self.fails("serve", "--listen", ":0", code=2))
        self.assertIn("no key", self.fails("serve", "--read-key-file", self.write("empty", "\n"), code=2))
        url = self.use().url
        for headers in [
            {"Origin": "http://site.test"},
            {"Origin": "null"},
            {"Origin": "http://127.0.0.1:1"},
            {"Host": "127.0.0.1.site.test"},
            {"Sec-Fetch-Site": "cross-site"},
        ]:
            self.assertEqual(self.request("POST", "/v1/groups", GROUP, headers=headers)[0], 403, headers)
        self.assertEqual(self.request("POST", "/v1/groups", GROUP, headers={"Origin": url})[0], 200)
        self.assertIn("cannot listen", self.fails("serve", "--store", self.store, "--listen", url[7:], code=7))

    def test_projects_are_separate_and_reading_creates_none(self):
        self.use()
        self.hops("fg", "create", "g", "--primary-key", "id", "--project", "a")
        self.assertEqual(len(self.request("GET", "/v1/groups?project=a")[1]), 1)
        self.assertEqual(self.json("fg", "list") + self.json("fg", "list", "--project", "b"), [])
        self.assertEqual(self.request("GET", "/v1/projects")[1], ["default", "a"])
        self.assertEqual(self.request("GET", "/v1/groups?project=../a")[0], 400)

    def test_bad_requests_get_errors_and_change_nothing(self):
        self.use()
        self.request("POST", "/v1/groups", GROUP)
        for status, text, *request in [
            (400, "did you mean `version`", "DELETE", "/v1/groups/g?verison=2"),
            (400, "more than once", "DELETE", "/v1/groups/g?version=1&version=2"),
            (400, "more than once", "DELETE", "/v1/groups/other", {"name": "g"}),
            (400, "integer", "GET", "/v1/groups/g?version=" + "9" * 30),
            (400, "encoded", "GET", "/v1/groups/%ff"),
            (400, "encoded", "GET", "/v1/groups/%4"),
            (400, "invalid JSON", "POST", "/v1/groups", "[" * 100000),
            (400, "JSON object", "POST", "/v1/groups", []),
            (400, "`primaryKey` is missing", "POST", "/v1/groups", {"name": "h"}),
            (404, "expired", "GET", "/v1/files/..%2Fcatalog.sqlite"),
            (404, "no operation", "GET", "/v1/nothing"),
            (405, "no operation", "PUT", "/v1/groups"),
        ]:
            actual, error = self.request(*request)
            self.assertEqual(actual, status, request[:2])
            self.assertIn(text, json.dumps(error))
        for rest in [
            b"Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}",
            b"Content-Length: +2\r\n\r\n{}",
            b"Content-Length : 2\r\n\r\n{}",
            b"Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
            b"Transfer-Encoding: gzip\r\n\r\n",
            b"Transfer-Encoding: chunked\r\n\r\n-1\r\n",
            b"Transfer-Encoding: chunked\r\n\r\n" + b"f" * 20 + b"\r\n",
            b"Transfer-Encoding: chunked\r\n\r\n1\r\n{}\r\n0\r\n\r\n",
            b"A: b\n\r\n",
            b"\n",
            b"A: b\r\n folded\r\n\r\n",
            b"A: " + b"b" * 70000,
            b"A: b\r\n" * 2000,
        ]:
            connection = self.raw(b"DELETE /v1/groups/g HTTP/1.1\r\n" + rest)
            self.assertRegex(connection.recv(1000), rb"(?s)^HTTP/1.1 400 .*Connection: close", rest[:60])
        self.assertIn(b" 400 ", self.raw(b"nonsense\r\n\r\n").recv(100))
        self.assertIn(b" 413 ", self.raw(b"POST /v1/groups HTTP/1.1\r\nContent-Length: 99999999\r\n\r\n").recv(100))
        self.assertEqual([group["name"] for group in self.json("fg", "list")], ["g"])

    def test_one_connection_carries_many_requests(self):
        self.use()
        connection = self.raw(b"GET /v1/groups HTTP/1.1\r\n\r\nHEAD /v1/health HTTP/1.1\r\n\r\n" * 20)
        connection.sendall(
            b"GET /v1/jobs HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1;a\r\n}\r\n0\r\n\r\n"
        )
        connection.sendall(b"GET /v1/projects HTTP/1.1\r\nConnection: close\r\n\r\n")
        received = self.enterContext(connection.makefile("rb")).read()
        self.assertEqual(received.count(b"HTTP/1.1 200"), 42)
        self.assertTrue(received.endswith(b'["default"]'))

    def test_clients_with_other_habits_are_understood(self):
        self.use()
        connection = self.raw(b"POST /v1/files HTTP/1.1\r\nContent-Length: 300000\r\nExpect: 100-continue\r\n\r\n")
        replies = self.enterContext(connection.makefile("rb"))
        self.assertEqual([replies.readline(), replies.readline()], [b"HTTP/1.1 100 Continue\r\n", b"\r\n"])
        content = bytes(range(250)) * 1200
        connection.sendall(content)
        connection.shutdown(socket.SHUT_WR)
        file = json.loads(replies.read().partition(b"\r\n\r\n")[2])
        # nginx speaks HTTP/1.0 to its upstream servers, and Java's client offers HTTP/2.
        connection = self.raw(f"GET /v1/files/{file['id']} HTTP/1.0\r\n\r\n".encode())
        self.assertTrue(self.enterContext(connection.makefile("rb")).read().partition(b"\r\n\r\n")[2] == content)
        client, offer = self.connect(), {"Connection": "Upgrade, HTTP2-Settings", "Upgrade": "h2c"}
        for name in "ab":
            client.request("POST", "/v1/groups", json.dumps(GROUP | {"name": name}), offer)
            self.assertEqual(json.load(client.getresponse())["name"], name)

    def test_an_incomplete_request_does_nothing(self):
        self.use()
        self.request("POST", "/v1/groups", GROUP)
        for rest in [b"Content-Length: 3\r\n\r\n{}", b"Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n"]:
            connection = self.raw(b"DELETE /v1/groups/g HTTP/1.1\r\n" + rest)
            connection.shutdown(socket.SHUT_WR)
            self.assertNotIn(b" 200 ", connection.recv(100))
        self.assertEqual(len(self.request("GET", "/v1/groups")[1]), 1)

    def test_a_client_that_leaves_a_download_does_not_delay_the_stop(self):
        self.use()
        file = self.request("POST", "/v1/files", bytes(2**25))[1]
        connection = self.raw(f"GET /v1/files/{file['id']} HTTP/1.1\r\n\r\n".encode())
        self.assertIn(b" 200 ", connection.recv(100))
        self.assertEqual(self.request("GET", "/v1/groups")[0], 200)
        self.server.terminate()
        connection.close()
        self.assertEqual(self.server.wait(60), 0)

    def test_a_read_key_cannot_fill_the_disk_with_uploads(self):
        self.use_keys()
        replies = [self.request("POST", "/v1/files", "[]", key=READ) for _ in range(17)]
        self.assertEqual([status for status, _ in replies], [200] * 16 + [503])
        self.assertEqual(self.request("POST", "/v1/files", "[]", key=WRITE)[0], 200)
        self.request("GET", "/v1/files/" + replies[0][1]["id"], key=READ)
        self.assertEqual(self.request("POST", "/v1/files", "[]", key=READ)[0], 200)

    def test_waiting_clients_can_poll_a_busy_server(self):
        self.use()
        self.hops("backup", "begin")
        for _ in range(160):
            self.request("GET", "/v1/groups", headers={"Prefer": "respond-async"})
        location = self.headers["Location"]
        self.assertEqual(self.request("GET", "/v1/groups")[0], 503)
        self.assertEqual(self.request("GET", location)[0], 202)
        self.hops("backup", "end")
        self.assertEqual(self.request("GET", location + "?wait=60"), (200, []))

    def test_the_error_of_a_long_operation_is_reported_as_it_is(self):
        paths = []

        class Server(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                paths.append(self.path)
                self.send_response(503 if "runs" in self.path else 202)
                self.end_headers()
                self.wfile.write(b'{"id": "1", "code": "unreachable", "message": "the database is down"}')

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Server))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.assertIn("database is down", self.fails("fg", "list", "--host", f"127.0.0.1:{server.server_port}", code=3))
        self.assertEqual(len(paths), 2)

    def test_uploads_are_limited_and_leave_nothing_behind(self):
        self.use("--upload-limit", 1)
        self.request("POST", "/v1/groups", GROUP)
        large = self.write("large.csv", "id\n" + "1\n" * 2**20)
        self.assertIn("limit of 1048576 bytes", self.fails("fg", "insert", "g", "--file", large, code=2))
        self.assertEqual(self.request("POST", "/v1/files", iter([bytes(2**19)] * 3))[0], 413)
        self.fails("fg", "insert", "absent", "--file", self.write("small.csv", "id\n1\n"), code=6)
        wait_until(lambda: not self.transfers(), "rejected uploads are removed")
        connection = self.raw(b"POST /v1/files HTTP/1.1\r\nContent-Length: 100\r\n\r\nid\n")
        wait_until(self.transfers, "the upload begins")
        connection.close()
        wait_until(lambda: not self.transfers(), "the partial upload is removed")

    def test_a_replica_forwards_reads_and_rejects_changes(self):
        self.use_keys()
        self.env["HOPS_API_KEY"] = WRITE
        self.request("POST", "/v1/groups", GROUP, key=WRITE)
        self.hops("fg", "insert", "g", "--generate", 40000)
        rows = self.rows("g")
        self.assertIn("--read-only", self.fails("serve", code=2))
        self.use("--read-only", "--host", self.server.url, "--api-key", READ)
        self.assertEqual(self.rows("g"), rows)
        self.assertIn("read-only", self.fails("fg", "insert", "g", "--generate", 1, code=5))

    def test_a_server_outlives_an_upgrade_of_its_program(self):
        program = shutil.copy(HOPS, self.directory / "hops")
        self.use(executable=program)
        program.unlink()
        self.request("POST", "/v1/groups", GROUP)
        self.assertEqual(self.insert("g", {"id": 1})["rows"], 1)

    def test_an_absent_server_is_a_clear_error(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            host = f"127.0.0.1:{unused.getsockname()[1]}"
            error = self.fails("fg", "list", "--host", host, code=3)
            self.assertIn(f"cannot reach the feature store at `{host}`: it accepts no connection", error)
        self.assertIn("invalid host", self.fails("fg", "list", "--host", "ftp://127.0.0.1", code=2))


class JobTests(ServerTest):
    """The server's engine waits while the file `hold` exists, so a job runs for as long as a test needs."""

    JOB = "g_1_offline_fg_materialization"

    def setUp(self):
        super().setUp()
        program = next(TOOLS.parent.glob("lib/*/site-packages/duckdb_cli/duckdb"))
        self.hold = self.directory / "hold"
        engine = self.write(
            "engine", f'#!/bin/sh\nwhile [ -e {self.hold} ]; do sleep 0.05; done\nexec {program} "$@"\n'
        )
        engine.chmod(0o755)
        self.use(env={"HOPS_DUCKDB": str(engine)})
        self.request("POST", "/v1/groups", GROUP)
        self.hold.touch()

    def insert_in_background(self):
        client = self.start("fg", "insert", "g", "--generate", 5, stdin=subprocess.DEVNULL)
        wait_until(lambda: self.request("GET", "/v1/jobs")[1], "the job starts")
        return client

    def test_a_job_survives_its_client(self):
        self.insert_in_background().kill()
        self.assertEqual(self.json("job", "status", self.JOB)["state"], "RUNNING")
        self.hold.unlink()
        self.assertEqual(self.json("job", "status", self.JOB, "--wait", "--poll", 0.05)["finalStatus"], "SUCCEEDED")
        self.assertEqual(len(self.rows("g")), 5)

    def test_an_asynchronous_request_reports_progress_and_then_the_reply(self):
        status, _ = self.request("POST", "/v1/groups/g/rows", {"generate": 3}, headers={"Prefer": "respond-async"})
        self.assertEqual(status, 202)
        location = self.headers["Location"]
        wait_until(lambda: self.request("GET", location)[1].get("job", {}).get("progress"), "the job has progress")
        self.hold.unlink()
        status, reply = self.request("GET", location + "?wait=60")
        self.assertEqual((status, reply["rows"]), (200, 3))

    def test_a_crash_marks_the_job_as_failed(self):
        client = self.insert_in_background()
        self.server.kill()
        self.assertEqual(client.wait(120), 3)
        self.hold.unlink()
        self.use()
        self.assertIn("ended unexpectedly", self.fails("job", "status", self.JOB, "--wait", "--poll", 0.05))
        self.assertEqual(self.rows("g"), [])

    def test_sigterm_lets_jobs_finish_and_rejects_new_work(self):
        client = self.insert_in_background()
        self.server.send_signal(signal.SIGTERM)
        wait_until(lambda: self.request("GET", "/v1/health")[0] == 503, "the server is stopping")
        self.assertIn("stopping", self.fails("fg", "list", code=3))
        self.hold.unlink()
        self.assertEqual((client.wait(120), self.server.wait(120)), (0, 0))
        self.assertEqual(len(self.rows("g", "--store", self.store)), 5)

    def test_a_backup_waits_for_jobs_and_holds_new_ones(self):
        self.insert_in_background()
        background = {"Prefer": "respond-async, wait=1"}
        self.assertEqual(self.request("POST", "/v1/backup", headers=background)[0], 202)
        begin = self.headers["Location"]
        self.hold.unlink()
        self.assertEqual(self.request("GET", begin + "?wait=60")[0], 200)
        self.assertEqual(self.json("job", "status", self.JOB)["state"], "FINISHED")
        self.assertIn("another backup", self.fails("backup", "begin", code=7))
        self.assertEqual(self.request("DELETE", "/v1/groups/g", headers=background)[0], 202)
        deletion = self.headers["Location"]
        self.hops("backup", "end")
        self.assertEqual(self.request("GET", deletion + "?wait=60")[0], 200)
        self.assertIn("no backup is in progress", self.fails("backup", "end", code=7))
