# SPDX-License-Identifier: Apache-2.0
"""The clients of Arrow Flight, RonDB's REST server, the Hive metastore, MinIO and Grafana. Only Arrow's server is real."""

import json
import struct
import subprocess

from stand_in import ServiceTest
from support import TOOLS

FLIGHT_SERVER = """
import pyarrow, pyarrow.flight as flight

class Login(flight.ServerMiddlewareFactory):
    def start_call(self, info, headers):
        if headers.get("authorization") != ["Bearer right"]:
            raise flight.FlightUnauthenticatedError("wrong token")

class Server(flight.FlightServerBase):
    def list_flights(self, context, criteria):
        path, command = flight.FlightDescriptor.for_path("shop", "é"), flight.FlightDescriptor.for_command(b"select")
        yield flight.FlightInfo(pyarrow.schema([("a", "int8")]), path, [flight.FlightEndpoint(b"t", [])], 2**40, 0)
        for _ in range(20_000):
            yield flight.FlightInfo(pyarrow.schema([]), command, [], -1, -1)

    def list_actions(self, context):
        self.calls = getattr(self, "calls", 0) + 1
        if self.calls > 1:
            raise flight.FlightServerError("100% broken")
        return [("clear", "Delete all")]

server = Server("grpc://127.0.0.1:0", middleware={"login": Login()})
print(server.port, flush=True)
server.serve()
"""


class OtherServicesTest(ServiceTest):
    def test_arrow_flight(self):
        command = [TOOLS / "python3", "-c", FLIGHT_SERVER]
        server = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=self.env))
        self.addCleanup(server.kill)
        self.env["HOPS_ARROW_FLIGHT_URL"] = f"127.0.0.1:{int(server.stdout.readline())}"
        self.assertIn("wrong token", self.fails("flight", "list", "--timeout=2m", code=4))
        self.env["HOPS_ARROW_FLIGHT_TOKEN"] = "right"
        first, *rest = self.json("flight", "list", "--timeout=2m")
        self.assertEqual(first, {"name": "shop/é", "rows": 2**40, "bytes": 0, "endpoints": 1})
        self.assertEqual((len(rest), rest[-1]["name"], rest[-1].get("rows")), (20_000, "select", None))
        self.assertRegex(self.hops("flight", "actions", "--timeout=2m"), "clear +Delete all")
        self.assertIn("100% broken", self.fails("flight", "actions", "--timeout=2m", code=1))
        self.fails("flight", "list", "--url", f"127.0.0.1:{self.closed_port()}", code=3)

    def test_rondb_rest(self):
        server = self.stand_in({"/0.1.0/shop/rides_1/pk-read": {"data": {"note": None, "km": 1.5}}})
        self.env |= {"HOPS_RDRS_URL": server.url, "HOPS_RDRS_TOKEN": "api.key"}
        row = self.json("rondb", "get", "shop", "rides_1", "--entry", "id=7", "--entry", "zip=007=")
        (request,) = server.requests
        filters = [{"column": "id", "value": 7}, {"column": "zip", "value": "007="}]
        self.assertEqual((row, json.loads(request.body)), ({"note": None, "km": 1.5}, {"filters": filters}))
        self.assertEqual((request.headers["X-API-KEY"], request.headers["Authorization"]), ("api.key", None))
        self.fails("rondb", "get", "shop", "absent", "--entry", "id=7", code=6)
        self.fails("rondb", "get", "shop", "rides_1", "--entry", "id", code=2)

    def test_a_metastore_that_sends_something_else(self):
        head = b"\x80\x01\x00\x02" + bytes(8)
        names = b"\x0f\x00\x00\x0b" + struct.pack(">ii", 1, 4) + b"shop"
        port = self.raw_server(head + names + b"\x00")
        self.assertEqual(self.json("metastore", "databases", "--url", f"127.0.0.1:{port}"), ["shop"])
        for reply in [
            b"HTTP/1.1 400",
            head + names,
            head + b"\x0b\x00\x00\xff\xff\xff\xff",
            head + b"\x0c\x00\x00" * 99,
        ]:
            self.fails("metastore", "databases", "--url", f"127.0.0.1:{self.raw_server(reply)}", code=1)
        self.fails("metastore", "databases", "--url", f"127.0.0.1:{self.raw_server(None)}", "--timeout=0.2", code=10)

    def test_minio(self):
        buckets = "<ListAllMyBucketsResult><DisplayName>ann</DisplayName><Name>lake</Name></ListAllMyBucketsResult>"
        objects = "<ListBucketResult><Contents><Key>a/b</Key><Size>3</Size></Contents></ListBucketResult>"
        server = self.stand_in({"/": buckets, "/lake": objects, "/private": (403, "")})
        self.env["HOPS_MINIO_URL"] = server.url
        self.assertEqual(self.json("minio", "ls"), ["lake"])
        self.assertEqual(self.json("minio", "ls", "lake/a/"), [{"key": "a/b", "bytes": 3}])
        self.assertEqual(server.requests[-1].query["prefix"], "a/")
        self.assertIn("HOPS_MINIO_USER", self.fails("minio", "ls", "private", code=5))

    def test_grafana(self):
        def search(request):
            count = 1000 if request.query["page"] == "1" else 1
            return [{"uid": "u", "title": request.query["query"], "url": "/d/u"}] * count

        source = {"uid": "p", "name": "db", "type": "postgres", "url": "postgres://ann:hunter2@db", "user": "ann"}
        self.env["HOPS_GRAFANA_URL"] = self.stand_in({"/api/search": search, "/api/datasources": [source]}).url
        found = self.json("grafana", "dashboards", "a&b")
        self.assertEqual((len(found), found[0]), (1001, {"uid": "u", "title": "a&b", "folder": "", "path": "/d/u"}))
        self.assertRegex(self.hops("grafana", "datasources"), r"p +db +postgres +postgres://ann:(?!hunter2)")
