# SPDX-License-Identifier: Apache-2.0
"""`hops kafka` against librdkafka's mock cluster, with kcat as the producer and consumer."""

import ctypes
import json
import re
import subprocess
import time

import servers
from stand_in import ServiceTest
from support import CHECKOUT


def call(name, result, *arguments):
    function = getattr(ctypes.CDLL("librdkafka.so.1"), "rd_kafka_" + name)
    function.restype = result
    value = function(*arguments)
    return ctypes.c_void_p(value) if result is ctypes.c_void_p else value


class MockClusterTest(ServiceTest):
    def setUp(self):
        super().setUp()
        settings, reason = call("conf_new", ctypes.c_void_p), ctypes.create_string_buffer(512)
        call("conf_set", ctypes.c_int, settings, b"log_level", b"0", reason, 512)
        owner = call("new", ctypes.c_void_p, 0, settings, reason, 512)
        self.addCleanup(call, "destroy", None, owner)
        self.mock = call("mock_cluster_new", ctypes.c_void_p, owner, 3)
        self.addCleanup(call, "mock_cluster_destroy", None, self.mock)
        self.env["HOPS_KAFKA_URL"] = call("mock_cluster_bootstraps", ctypes.c_char_p, self.mock).decode()
        call("mock_topic_create", ctypes.c_int, self.mock, b"driver_stats", 3, 3)
        for partition in range(3):
            call("mock_partition_set_leader", ctypes.c_int, self.mock, b"driver_stats", partition, partition + 1)

    def kcat(self, *arguments, stdin=""):
        command = [servers.program("kcat"), "-b", self.env["HOPS_KAFKA_URL"], *arguments]
        return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=180, check=True).stdout

    def produce(self, partition, messages):
        self.kcat(
            "-P", "-t", "driver_stats", "-p", str(partition), stdin="".join(f"{json.dumps(m)}\n" for m in messages)
        )

    def consume(self, group):
        # The mock makes the next member wait for this member's session timeout.
        settings = ["-Xauto.offset.reset=earliest", "-Xsession.timeout.ms=6000"]
        return [json.loads(line) for line in self.kcat("-G", group, *settings, "-eq", "driver_stats").splitlines()]

    def test_offsets_agree_with_the_producer_and_the_consumer(self):
        for partition in range(3):
            self.produce(partition, range(10))
        self.assertEqual(len(self.consume("loader")), 30)
        self.produce(1, range(5))
        lag = self.json("kafka", "lag", "loader")
        self.assertEqual([(p["committedOffset"], p["lag"]) for p in lag["partitions"]], [(10, 0), (10, 5), (10, 0)])
        topic = self.json("kafka", "describe", "driver_stats")
        self.assertEqual([(p["leader"], p["messages"]) for p in topic["partitions"]], [(1, 10), (2, 15), (3, 10)])
        self.assertRegex(str(topic["missing"]), "not support ListGroups.*not support DescribeConfigs")
        # This cluster creates every topic that a client names.
        self.fails("kafka", "describe", "typo", code=6)
        self.fails("kafka", "lag", "typo", code=6)
        self.assertEqual([topic["topic"] for topic in json.loads(self.kcat("-LJ"))["topics"]], ["driver_stats"])
        self.assertEqual(self.json("kafka", "lag", "loader")["totalLag"], 5)
        self.assertRegex(self.hops("status"), "3 brokers, 1 topic")

        call("mock_coordinator_set", ctypes.c_int, self.mock, b"group", b"loader", 2)
        call("mock_broker_set_down", ctypes.c_int, self.mock, 2)
        self.assertIn("hops terminal", self.fails("kafka", "lag", "loader", "--timeout=1m", code=3))

    def test_the_how_to_finds_and_loads_a_late_feature(self):
        def row(trips, age):
            return {"driver_id": 7, "at": time.strftime("%F %T", time.gmtime(time.time() - age)), "trips": trips}

        features = ["--features=driver_id:bigint,at:timestamp,trips:int", "--event-time=at", "--ttl=1h"]
        self.hops("fg", "create", "driver_stats", "--primary-key=driver_id", *features, "--online")
        self.hops("fv", "create", "drivers", "--feature-group=driver_stats")
        self.produce(0, [row(41, 7200)])
        self.insert("driver_stats", self.consume("driver-stats-loader"))
        self.produce(0, [row(42, 60), row(43, 0)])

        def run(block):
            options = {"env": self.env | {"BROKERS": self.env["HOPS_KAFKA_URL"]}, "cwd": self.directory, "timeout": 300}
            result = subprocess.run(["bash", "-ec", block], capture_output=True, text=True, check=False, **options)
            self.assertEqual(result.returncode, 0, block + result.stderr)
            return result.stdout

        blocks = re.findall(r"(?ms)^```sh\n(.*?)^```$", (CHECKOUT / "docs/hops/data-services.md").read_text())
        expected = ["trips: NULL", "Messages: 3", "Total lag: 2", " 41\n", r"driver_stats_1 +0 +1 +1h .*\(none\)"]
        for block, pattern in zip(blocks, [*expected, "2 rows", "Total lag: 0.*trips: 43"], strict=True):
            self.assertRegex(run(block), "(?s)" + pattern)
