# SPDX-License-Identifier: Apache-2.0
"""`hops search`, `airflow`, `consul` and `registry` against the real servers."""

import base64
import hashlib
import json
import os
import time

from data_servers import Airflow, Consul, OpenSearch, Registry, call
from stand_in import ServiceTest

DAGS = """
from airflow import DAG
try:
    from airflow.providers.standard.operators.bash import BashOperator
except ImportError:
    from airflow.operators.bash import BashOperator
from datetime import datetime

with DAG("etl", schedule=None, tags=["features"]):
    BashOperator(task_id="load", bash_command="exit {{ dag_run.conf.get('code', 0) }}")
for number in range(4):
    with DAG(f"nightly_{number}", schedule="0 3 * * *", start_date=datetime(2024, 1, 1), catchup=False):
        BashOperator(task_id="load", bash_command="true")
"""
# The password is hunter2.
HTPASSWD = "ann:$2b$04$fZJCniIxI9Y7d1JnvBBLgOzLmNL5JSZjE9w5reH5kMNeb2sQMgZ.u\n"


class OpenSearchTest(ServiceTest):
    def test_indices_queries_and_scrolls(self):
        url = self.env["HOPS_OPENSEARCH_URL"] = self.enterContext(OpenSearch()).url
        count = 25_000
        call(f"{url}/logs-1", "PUT", {"settings": {"number_of_shards": 2, "number_of_replicas": 0}})
        documents = [{"n": n, "level": "error" if n % 1000 == 0 else "info"} for n in range(count)]
        lines = "".join(f'{{"index": {{"_id": "{item["n"]}"}}}}\n{json.dumps(item)}\n' for item in documents)
        call(f"{url}/logs-1/_bulk?refresh=true", "POST", lines.encode())

        def query(*arguments):
            return [hit["_source"]["n"] for hit in self.json("search", "query", *arguments, "--timeout", "2m")]

        (index,) = self.json("search", "indices", "logs-*")
        self.assertEqual((index["name"], index["health"], index["documents"]), ("logs-1", "green", count))
        self.assertRegex(self.hops("search", "indices"), r"logs-1  +green  +open  +25000 ")
        self.assertEqual(sorted(query("logs-*", "level:error AND n:<3000")), [0, 1000, 2000])
        self.assertIn("showing 10 of 25000 hits", self.run_hops("search", "query", "logs-1", "*").stderr)
        self.assertEqual(query("logs-1", '{"size": 2, "from": 1, "sort": {"n": "desc"}}'), [count - 2, count - 3])
        self.assertEqual(query("logs-1", '{"sort": "n"}', "--limit", 10_500), list(range(10_500)))
        self.assertEqual(sorted(query("logs-1", "*", "--limit", "all")), list(range(count)))
        sums = self.json("search", "query", "logs-1", '{"aggs": {"top": {"max": {"field": "n"}}}}')
        self.assertEqual(sums, {"top": {"value": count - 1}})
        self.assertIn("no such index", self.fails("search", "query", "absent", "*", code=6))
        self.assertIn("Failed to parse query", self.fails("search", "query", "logs-1", "level:(", code=2))

        process = self.start("search", "query", "logs-1", "*", "--limit", "all", "--timeout", "2m")
        process.stdout.readline()
        process.stdout.close()
        self.assertEqual(process.wait(300), 0)
        (node,) = json.loads(call(f"{url}/_nodes/stats/indices/search")[1])["nodes"].values()
        self.assertEqual(node["indices"]["search"]["scroll_current"], 0)
        self.assertGreater(node["indices"]["search"]["scroll_total"], 0)

    def test_a_million_hits_stream_in_bounded_memory(self):
        pages = iter(range(1001))

        def page(request):
            number = 1000 if request.method == "DELETE" else next(pages)
            ids = range(number * 1000, number * 1000 + 1000) if number < 1000 else []
            hits = ",".join(f'{{"_id":"{n}","_source":{{"text":"{"x" * 100}"}}}}' for n in ids)
            return f'{{"_scroll_id":"s","hits":{{"total":{{"value":1000000}},"hits":[{hits}]}}}}'

        url = self.stand_in({"*": page}).url
        process = self.start("search", "query", "logs", "*", "--limit", "all", "--json", "--url", url)
        self.assertEqual(sum('"_id"' in line for line in process.stdout), 1_000_000)
        _, status, usage = os.wait4(process.pid, 0)
        self.assertEqual(status, 0)
        self.assertLess(usage.ru_maxrss, 120_000)


class AirflowTest(ServiceTest):
    def test_airflow_3(self):
        self.check(self.enterContext(Airflow(3, DAGS)))

    def test_airflow_2(self):
        self.check(self.enterContext(Airflow(2, DAGS)))

    def check(self, airflow):
        patient = ["--timeout", "2m"]
        self.env |= {"HOPS_AIRFLOW_URL": airflow.url}
        self.assertIn("HOPS_AIRFLOW_USER", self.fails("airflow", "dags", *patient))
        self.env |= {"HOPS_AIRFLOW_USER": "ann", "HOPS_AIRFLOW_PASSWORD": "hunter2"}
        self.assertIn("HOPS_AIRFLOW_USER", self.fails("airflow", "dags", *patient, env={"HOPS_AIRFLOW_PASSWORD": "no"}))
        dags = [(dag["id"], dag["paused"], dag.get("schedule")) for dag in self.json("airflow", "dags", *patient)]
        self.assertEqual(dags, [("etl", True, None), *((f"nightly_{n}", True, "0 3 * * *") for n in range(4))])
        self.assertIn("has no DAG", self.fails("airflow", "trigger", "absent", *patient, code=6))

        first = self.run_hops("airflow", "trigger", "etl", *patient)
        self.assertEqual(first.returncode, 0, first.stderr)
        self.assertIn("stays queued", first.stderr)
        self.assertRegex(self.hops("airflow", "status", "etl", *patient), r"Paused: yes\nState: queued\n")

        waiting = [*patient, "--wait", "--wait-timeout", "4m"]
        self.assertEqual(self.json("airflow", "trigger", "etl", "--unpause", *waiting)["state"], "success")
        failing = ["airflow", "trigger", "etl", "--conf", '{"code": 3}', "--run-id", "manual__a+b:1", *waiting]
        self.assertIn("failed in load", self.fails(*failing, code=1))
        self.assertIn("already has a run", self.fails(*failing, code=7))
        status = self.json("airflow", "status", "etl", *patient)
        states = [run["state"] for run in status["runs"]]
        self.assertEqual(states, ["failed", "success", "success"], airflow.errors())
        self.assertEqual([(task["id"], task["state"]) for task in status["tasks"]], [("load", "failed")])
        self.hops("airflow", "status", "etl", "--run-id", status["runs"][2]["id"], *waiting)


class ConsulTest(ServiceTest):
    def test_services_and_health(self):
        consul = self.enterContext(Consul())
        for number, status in enumerate(["passing", "critical"]):
            service = {"ID": f"api-{number}", "Service": "my api", "Tags": ["v1"], "Port": 80 + number}
            check = {"Name": "ping", "Status": status, "ServiceID": service["ID"], "Output": "pong"}
            node = {"Node": f"w{number}", "Address": "127.0.0.1"}
            consul.call("PUT", "/v1/catalog/register", node | {"Service": service, "Check": check})
        self.env["CONSUL_HTTP_ADDR"] = consul.url.removeprefix("http://")
        self.assertIn("CONSUL_HTTP_TOKEN", self.fails("consul", "services", code=5))
        self.fails("consul", "services", env={"CONSUL_HTTP_TOKEN": "wrong"}, code=5)
        self.env["CONSUL_HTTP_TOKEN"] = consul.token
        services = [(service["name"], service["tags"]) for service in self.json("consul", "services")]
        self.assertEqual(services, [("consul", []), ("my api", ["v1"])])
        instances = [(item["address"], item["status"]) for item in self.json("consul", "health", "my api")]
        self.assertEqual(instances, [("127.0.0.1:80", "passing"), ("127.0.0.1:81", "critical")])
        self.assertRegex(self.hops("consul", "health", "consul"), r"n1 .* Serf Health Status  +passing")
        self.fails("consul", "health", "absent", code=6)


class RegistryTest(ServiceTest):
    def push(self, url, name, tags):
        digest = "sha256:" + hashlib.sha256(b"{}").hexdigest()
        upload = call(f"{url}/v2/{name}/blobs/uploads/", "POST")[0]["Location"]
        call(f"{upload}&digest={digest}", "PUT", b"{}")
        kind = "application/vnd.oci.image.manifest.v1+json"
        config = {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": digest, "size": 2}
        manifest = {"schemaVersion": 2, "mediaType": kind, "config": config, "layers": []}
        for tag in tags:
            call(f"{url}/v2/{name}/manifests/{tag}", "PUT", manifest, {"Content-Type": kind})

    def token_service(self, registry):
        """Returns the registry's settings for a service that signs any scope for the right password."""
        options = "req -x509 -newkey rsa:2048 -nodes -subj /CN=tokens -keyout token.key -out token.pem".split()
        registry.run("openssl", *options)
        certificate = "".join((registry.directory / "token.pem").read_text().splitlines()[1:-1])

        def encoded(data):
            return base64.urlsafe_b64encode(data).decode().rstrip("=")

        def token(request):
            if request.headers["Authorization"] != "Basic " + base64.b64encode(b"ann:hunter2").decode():
                return 401, {}
            kind, name, actions = request.query["scope"].split(":")
            claims = {"iss": "test", "aud": request.query["service"], "exp": int(time.time()) + 600}
            claims["access"] = [{"type": kind, "name": name, "actions": actions.split(",")}]
            text = ".".join(
                encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "x5c": [certificate]}, claims)
            )
            (registry.directory / "text").write_text(text)
            registry.run(*"openssl dgst -sha256 -sign token.key -out signature text".split())
            return {"token": f"{text}.{encoded((registry.directory / 'signature').read_bytes())}"}

        realm = self.stand_in({"/token": token}).url + "/token"
        return {"token": {"realm": realm, "service": "images", "issuer": "test", "rootcertbundle": "token.pem"}}

    def test_paging_and_both_kinds_of_login(self):
        registry = self.enterContext(Registry())
        names = [f"team/app{number:03}" for number in range(105)]
        for name in names:
            self.push(registry.url, name, ["v2", "v1"] if name == names[0] else [])
        self.assertIn("Link", call(f"{registry.url}/v2/_catalog")[0])
        basic = {"htpasswd": {"realm": "test", "path": str(self.write("htpasswd", HTPASSWD))}}
        protected = [registry.serve(auth=auth) for auth in (basic, self.token_service(registry))]
        for url in protected:
            self.fails("registry", "images", "--url", url, code=4)
            self.fails("registry", "images", "--url", url.replace("//", "//ann:wrong@"), code=4)
        for url in [registry.url, *protected]:
            self.env["HOPS_REGISTRY_URL"] = url.replace("//", "//ann:hunter2@")
            self.assertEqual([image["name"] for image in self.json("registry", "images")], names)
            self.assertEqual(self.hops("registry", "tags", names[0]), "TAG\n---\nv1\nv2\n")
            self.assertIn("has no image", self.fails("registry", "tags", "absent", code=6))
