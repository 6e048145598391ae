# SPDX-License-Identifier: Apache-2.0
"""`hops kafka` against stand-in brokers."""

import ctypes
import json
import ssl
import subprocess
import threading

import brokers
from stand_in import ServiceTest

ONE_ERROR = r"\Aerror: .*{}.*\n(hint: .*\n)?\Z"


class KafkaTest(ServiceTest):
    def setUp(self):
        super().setUp()
        self.kafka = brokers.Cluster()
        for node in (1, 2):
            server = self.kafka.listen(node)
            self.kafka.advertised[node] = server.server_address
            threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
            for cleanup in (server.server_close, server.shutdown, self.kafka.ended.set):
                self.addCleanup(cleanup)
        self.port = self.kafka.advertised[1][1]
        self.env["HOPS_KAFKA_URL"] = f"127.0.0.1:{self.port}"

    def ask(self, *words, **options):
        return self.json("kafka", *words, "--timeout", "2m", **options)

    def error(self, *words, code, saying, **options):
        errors = self.fails("kafka", *words, *([] if "--timeout" in words else ["--timeout=2m"]), code=code, **options)
        self.assertRegex(errors, ONE_ERROR.format(saying))
        return errors

    def test_topics_partitions_groups_and_lag(self):
        self.kafka.config += [("remote.password", "hunter2", 1, False), ("hidden", None, 1, True)]
        topics = self.ask("topics")
        self.assertEqual([(t["name"], t["partitions"]) for t in topics], [("clicks", 1), ("rides", 3)])
        topic = self.ask("describe", "rides")
        self.assertEqual((topic["messages"], topic["missing"]), (130, []))
        second = {"partition": 1, "leader": 2, "replicas": [1, 2], "isr": [1, 2], "messages": 30}
        self.assertEqual(topic["partitions"][1], second | {"lowWatermark": 20, "highWatermark": 50})
        self.assertEqual(topic["consumerGroups"], [{"group": "loader", "state": "Stable", "members": 1, "lag": 45}])
        table = self.hops("kafka", "describe", "rides", "--timeout=2m")
        self.assertRegex(table, r"(?m)^retention.ms +3600000 +topic$")
        self.assertNotIn("segment.ms", table)
        self.assertNotIn("hunter2", table + json.dumps(topic))
        lag = self.ask("lag", "loader")
        self.assertEqual((lag["totalLag"], [p.get("lag") for p in lag["partitions"]]), (45, [40, 5, None]))
        self.assertRegex(
            self.hops("kafka", "lag", "loader", "--timeout=2m"), r"rides +0 +60 +100 +40 +worker@192.0.2.7"
        )
        self.assertIn("did you mean `rides`", self.error("describe", "ridse", code=6, saying="no topic"))
        self.error("lag", "leader", code=6, saying="no committed offsets")
        self.assertLessEqual(set(self.kafka.requests), {name for name, _ in brokers.REQUESTS.values()})

    def test_lag_reports_gaps(self):
        self.kafka.offsets["loader"] = {}
        self.assertNotIn("totalLag", self.ask("lag", "loader"))
        self.kafka.offsets["loader"] = {("rides", 1): 5}
        result = self.run_hops("kafka", "lag", "loader", "--timeout=2m")
        self.assertIn("Total lag: 45", result.stdout)
        self.assertRegex(result.stderr, "leaves out 1 partition .*\n.*Kafka deleted messages")
        self.kafka.topics["rides"][1] = (-1, 0, 0)
        self.assertEqual(self.ask("topics")[1]["offlinePartitions"], 1)
        self.assertEqual(self.ask("describe", "rides")["partitions"][0]["messages"], 100)
        self.error("lag", "loader", code=3, saying="no leader")

    def test_a_group_of_the_new_consumer_protocol_is_not_shown_as_dead(self):
        self.kafka.state = "Dead"
        report = self.ask("lag", "loader")
        self.assertEqual((report["totalLag"], report.get("state"), report.get("members")), (45, None, None))
        self.assertIn("Kafka 4", report["missing"][0])

    def test_a_cluster_without_groups_is_not_asked_for_a_coordinator(self):
        self.kafka.offsets = {}
        self.assertEqual(self.ask("describe", "rides")["consumerGroups"], [])
        self.error("lag", "loader", code=6, saying="no committed offsets")
        self.assertNotIn("FindCoordinator", self.kafka.requests)

    def test_a_large_cluster(self):
        self.kafka.topics["wide"] = [(1, 0, 1)] * 2100
        self.kafka.offsets |= {f"group-{n}": {("rides", 0): n} for n in range(40)}
        self.assertEqual(self.ask("lag", "loader")["totalLag"], 45)
        self.assertEqual(len(self.ask("describe", "rides")["consumerGroups"]), 41)

    def test_missing_and_denied_admin_calls(self):
        self.kafka.unsupported = {"DescribeConfigs", "ListGroups", "DescribeGroups"}
        result = self.run_hops("kafka", "describe", "rides", "--timeout=2m")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("Messages: 130", result.stdout)
        self.assertRegex(
            result.stderr, r"\Awarning: .*not support ListGroups\nwarning: .*not support DescribeConfigs\n\Z"
        )
        self.assertEqual(self.ask("lag", "loader")["totalLag"], 45)
        self.kafka.unsupported, self.kafka.errors = set(), {"DescribeConfigs": 29, "OffsetFetch": 30}
        self.assertRegex(str(self.ask("describe", "rides")["missing"]), "denied OffsetFetch.*denied DescribeConfigs")
        self.error("lag", "loader", code=5, saying="denied OffsetFetch")
        self.kafka.errors = {"OffsetFetch": 16}
        self.error("lag", "loader", code=1, saying="Not coordinator")

    def test_advertised_addresses_that_cannot_be_reached(self):
        self.kafka.advertised[2] = ("127.0.0.1", self.closed_port())
        self.assertEqual(len(self.ask("topics")), 2)
        for verb in (["describe", "rides"], ["lag", "loader"]):
            self.assertIn("hops terminal", self.error(*verb, code=3, saying="broker 2 at .* advertises"))
        self.kafka.advertised = {1: self.kafka.advertised[2]}
        self.assertEqual(self.ask("lag", "loader")["totalLag"], 45)

    def test_servers_that_are_absent_slow_or_not_kafka(self):
        absent = f"127.0.0.1:{self.closed_port()}"
        self.error("topics", "--url", absent, code=3, saying="accepts no connection")
        self.assertEqual(len(self.ask("topics", "--url", f"{absent},127.0.0.1:{self.port}")), 2)
        web = self.raw_server(b"HTTP/1.1 400 Bad Request\r\n\r\n<html></html>")
        self.error("topics", "--url", f"127.0.0.1:{web}", code=1, saying="does not speak the Kafka protocol")
        self.error("topics", "--url", f"kafkas://127.0.0.1:{web}", code=3, saying="cannot reach")
        for request in ("ListOffsets", "OffsetFetch", "Metadata", "ApiVersions"):
            self.kafka.hanging = {request}
            self.error("lag", "loader", "--timeout", "0.3", code=10, saying="did not answer")
        self.error("topics", code=3, saying="cannot find Kafka", env={"HOPS_KAFKA_URL": ""})
        self.error("topics", "--sasl-mechanism=GSSAPI", code=2, saying="not supported")
        self.error("topics", "--ca-file", self.write("ca.pem", "text"), code=2, saying="invalid settings")

    def test_sasl(self):
        for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
            self.kafka.login = (mechanism, "ann", "pass word")
            login = {
                "HOPS_KAFKA_USER": "ann",
                "HOPS_KAFKA_PASSWORD": "pass word",
                "HOPS_KAFKA_SASL_MECHANISM": mechanism,
            }
            self.assertEqual(self.ask("lag", "loader", env=login)["totalLag"], 45)
            wrong = login | {"HOPS_KAFKA_PASSWORD": "hunter2"}
            self.assertNotIn("hunter2", self.error("topics", code=4, saying="rejected the login", env=wrong))
        is_old = ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < 0x02060100
        self.assertEqual("librdkafka 2.6.1" in self.error("topics", code=4, saying="login", env=wrong), is_old)
        self.error("topics", "--sasl-mechanism=plain", code=4, saying="SCRAM-SHA-512", env=login)
        self.assertIn("HOPS_KAFKA_USER", self.error("topics", code=3, saying="closed the connection"))

    def test_a_broker_that_closes_connections_is_asked_again(self):
        for drops in (1, 3, 4):
            self.kafka.drops = drops
            self.assertEqual(len(self.ask("topics")), 2)
        self.kafka.drops = 1000
        self.error("topics", code=3, saying="closed the connection")

    def test_logins_that_are_still_in_progress_do_not_crash_the_exit(self):
        self.kafka.login = ("SCRAM-SHA-512", "ann", "secret")
        login = {"HOPS_KAFKA_USER": "ann", "HOPS_KAFKA_PASSWORD": "secret"}
        for _ in range(15):
            self.assertEqual(self.ask("lag", "loader", "--sasl-mechanism=SCRAM-SHA-512", env=login)["totalLag"], 45)

    def test_tls(self):
        key, certificate = self.directory / "key.pem", self.directory / "cert.pem"
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost"
        subprocess.run([*request.split(), "-keyout", key, "-out", certificate], capture_output=True, check=True)
        self.kafka.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.kafka.tls.load_cert_chain(certificate, key)
        self.kafka.advertised = {node: ("localhost", port) for node, (_, port) in self.kafka.advertised.items()}
        self.error("topics", code=3, saying="closed the connection")
        self.error("topics", "--ca-file", certificate, code=3, saying="certificate")
        self.env["HOPS_KAFKA_URL"] = f"kafkas://localhost:{self.port}"
        self.error("topics", code=3, saying="certificate is not valid")
        self.env["HOPS_KAFKA_CA_FILE"] = str(certificate)
        self.assertEqual(self.ask("lag", "loader")["totalLag"], 45)
        self.kafka.tls.verify_mode = ssl.CERT_REQUIRED
        self.kafka.tls.load_verify_locations(certificate)
        self.error("topics", code=3, saying="cannot reach")
        self.assertEqual(len(self.ask("topics", "--cert-file", certificate, "--key-file", key)), 2)
