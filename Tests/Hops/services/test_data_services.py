# SPDX-License-Identifier: Apache-2.0
"""`hops search`, `airflow`, `consul` and `registry` with replies that the real servers do not give on demand."""

import base64
import itertools
import json
import signal

from stand_in import HANG, ServiceTest
from support import wait_until

BASIC = "Basic " + base64.b64encode(b"ann:hunter2").decode()


def hits(ids, total, **more):
    page = [{"_index": "logs", "_id": str(number), "_source": {"text": "\x1b[2J"}} for number in ids]
    return {"_scroll_id": "s1", "hits": {"total": {"value": total, "relation": "eq"}, "hits": page}} | more


class SearchTest(ServiceTest):
    def opensearch(self, first, following):
        def scroll(request):
            if request.method == "DELETE":
                return {"succeeded": True}
            return following() if callable(following) else following

        server = self.stand_in({"/_search/scroll": scroll, "*": first})
        self.env["HOPS_OPENSEARCH_URL"] = server.url
        return server

    def assert_released(self, server):
        last = server.requests[-1]
        self.assertEqual((last.method, json.loads(last.body)), ("DELETE", {"scroll_id": ["s1"]}))

    def test_names_and_queries_stay_text(self):
        server = self.opensearch(hits([1], 7), None)
        result = self.run_hops("search", "query", "a/b?c", 'say:"hi"', "--limit", 1)
        self.assertNotIn("\x1b", result.stdout)
        self.assertIn("showing 1 of 7 hits", result.stderr)
        self.assertEqual(server.requests[0].path, "/a%2Fb%3Fc/_search")
        self.assertEqual(json.loads(server.requests[0].body)["query"], {"query_string": {"query": 'say:"hi"'}})
        for arguments in [("_scripts", "x"), ("", "x"), ("a", " "), ("a", "{no"), ("a", "x", "--limit=-1")]:
            self.fails("search", "query", *arguments, code=2)

    def test_a_scroll_ends_with_all_hits_or_an_error_and_is_released(self):
        pages = iter([hits([3], 3), hits([], 3)])
        server = self.opensearch(hits([1, 2], 3), lambda: next(pages))
        self.assertEqual([hit["_id"] for hit in self.json("search", "query", "a", "*", "--limit", "all")], list("123"))
        self.assert_released(server)
        cases = [
            (hits([], 3), "after 2 of 3 hits"),
            (hits([1, 2], 3), "same page"),
            (hits([3], 3, timed_out=True), "timed out"),
            (hits([3], 3, _shards={"failed": 1}), "shards failed"),
            ((404, {}), "scroll expired"),
        ]
        for page, words in cases:
            server = self.opensearch(hits([1, 2], 3), page)
            self.assertIn(words, self.fails("search", "query", "a", "*", "--limit", "all", code=1))
            self.assert_released(server)
        numbers = itertools.count(3)
        self.opensearch(hits([1, 2], 3), lambda: hits([next(numbers)], 3))
        self.fails("search", "query", "a", "*", "--limit", "all", "--timeout", "0.3", code=10)

    def test_a_signal_or_a_closed_pipe_releases_the_scroll(self):
        server = self.opensearch(hits([1], 2), HANG)
        process = self.start("search", "query", "a", "*", "--limit", "all", "--timeout", "5m")
        wait_until(lambda: len(server.requests) == 2, "the second page is requested")
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(60), 143)
        self.assert_released(server)

        server = self.opensearch(hits(range(1000), 2000), hits(range(1000, 2000), 2000))
        process = self.start("search", "query", "a", "*", "--limit", "all", "--json")
        process.stdout.close()
        self.assertEqual(process.wait(60), 0)
        self.assert_released(server)

    def test_bad_services(self):
        self.check_bad_services("search", "query", "logs", "*")


class AirflowTest(ServiceTest):
    def airflow(self, routes, version="v2"):
        routes = {"/dags": {"dags": [], "total_entries": 0}, "/dags/etl": {"dag_id": "etl"}} | routes
        server = self.stand_in({f"/api/{version}{path}": reply for path, reply in routes.items()})
        self.env["HOPS_AIRFLOW_URL"] = server.url.replace("//", "//ann:hunter2@")
        return server

    def test_version_2_gets_the_password_and_pages(self):
        def dags(request):
            offset = int(request.query.get("offset", 0))
            return {"dags": [{"dag_id": name} for name in "abcde"[offset : offset + 2]], "total_entries": 5}

        server = self.airflow({"/dags": dags}, version="v1")
        self.assertEqual([dag["id"] for dag in self.json("airflow", "dags")], list("abcde"))
        self.assertEqual(server.requests[-1].headers["Authorization"], BASIC)

    def test_waiting_survives_an_expired_token_and_a_restart(self):
        run = {"dag_run_id": "a+b", "state": "queued", "conf": {"password": "p4ss"}}
        polls = iter([(401, {}), run, (503, ""), run | {"state": "success"}])
        tokens = itertools.count(1)

        def trigger(request):
            return run if request.headers["Authorization"] == "Bearer t1" else (401, {})

        server = self.airflow({"/dags/etl/dagRuns": trigger, "/dags/etl/dagRuns/a%2Bb": lambda _: next(polls)})
        server.routes["/auth/token"] = lambda _: (201, {"access_token": f"t{next(tokens)}"})
        reply = self.json("airflow", "trigger", "etl", "--wait", "--poll", 0.01)
        self.assertEqual((reply["state"], reply["conf"]), ("success", {"password": "********"}))
        self.assertEqual(server.requests[-1].headers["Authorization"], "Bearer t2")

    def test_waiting_has_a_deadline(self):
        server = self.airflow({"/dags/etl/dagRuns": {"dag_run_id": "r", "state": "queued"}})
        self.assertIn("still queued", self.fails("airflow", "trigger", "etl", "--wait", "--wait-timeout", 0, code=10))
        server.routes["/api/v2/dags/etl"] = {"dag_id": "etl", "is_paused": True}
        server.requests.clear()
        self.assertIn("--unpause", self.fails("airflow", "trigger", "etl", "--wait", code=7))
        self.fails("airflow", "trigger", "etl", "--conf", "[1]", code=2)
        self.assertEqual({request.method for request in server.requests}, {"GET"})

    def test_bad_services(self):
        self.check_bad_services("airflow", "dags")
        for names, words in [("a", "same page"), ("", "empty page")]:
            self.airflow({"/dags": {"dags": [{"dag_id": name} for name in names], "total_entries": 9}})
            self.assertIn(words, self.fails("airflow", "dags", code=1))
        self.airflow({"/dags": lambda r: {"dags": [{"dag_id": r.query.get("offset")}], "total_entries": 10**18}})
        self.fails("airflow", "dags", "--timeout", "0.3", code=10)


class ConsulTest(ServiceTest):
    def test_names_and_check_output_stay_text(self):
        checks = [{"Name": "http", "Status": "warning", "Output": "GET http://ann:hunter2@db\n\x1b[2J"}]
        entry = {"Node": {"Node": "n1", "Address": "::1"}, "Service": {"ID": "w", "Port": 80}, "Checks": checks}
        server = self.stand_in({"/v1/health/service/a%2Fb%3Fc": [entry]})
        table = self.hops("consul", "health", "a/b?c", "--url", server.url)
        self.assertRegex(table, r"\[::1\]:80  +http  +warning  +GET http://ann:\*+@db\\n\\u\{1b\}")

    def test_bad_services(self):
        self.check_bad_services("consul", "services")
        self.assertIn("cannot find Consul", self.fails("consul", "services", code=3))
        self.fails("consul", "services", "--url", self.stand_in({"*": {"status": "ok"}}).url, code=1)


class RegistryTest(ServiceTest):
    def test_a_link_cannot_direct_the_password_to_another_server(self):
        other = self.stand_in({})

        def catalog(request):
            if request.headers["Authorization"] != BASIC:
                return 401, {}, {"WWW-Authenticate": 'Basic realm="Bearer realm=x"'}
            link = f'</first?last=>; rel="first", <{other.url}/v2/_catalog?last=a%2Fb>; rel=next'
            if request.query == {"last": "a/b"}:
                return {"repositories": ["c"]}
            return 200, {"repositories": ["a/b"]}, {"Link": link}

        url = self.stand_in({"/v2/_catalog": catalog}).url.replace("//", "//ann:hunter2@")
        self.assertEqual([image["name"] for image in self.json("registry", "images", "--url", url)], ["a/b", "c"])
        self.assertEqual(other.requests, [])

    def test_the_password_goes_only_to_a_token_service_on_the_registrys_host(self):
        tokens = self.stand_in({"/token/": {"access_token": "t1"}})
        realm = tokens.url

        def tags(request):
            challenge = f'Bearer realm="{realm}/token/?x=1",service="a, b",scope="repository:team/app:pull,push"'
            is_known = request.headers["Authorization"] == "Bearer t1"
            return {"tags": ["v1"]} if is_known else (401, {}, {"WWW-Authenticate": challenge})

        registry = self.stand_in({"/v2/team/app/tags/list": tags})
        self.env["HOPS_REGISTRY_URL"] = registry.url.replace("//", "//ann:hunter2@")
        self.assertEqual(self.json("registry", "tags", "team/app"), [{"tag": "v1", "source": "registry"}])
        self.assertEqual([request.headers["Authorization"] for request in registry.requests], [None, "Bearer t1"])
        self.assertEqual(
            tokens.requests[0].query, {"x": "1", "service": "a, b", "scope": "repository:team/app:pull,push"}
        )

        realm = tokens.url.replace("127.0.0.1", "localhost")
        self.assertIn("did not send it", self.fails("registry", "tags", "team/app", code=5))
        self.fails("registry", "tags", "team/app", "--url", registry.url, env={"HOPS_REGISTRY_TOKEN": "old"}, code=4)
        self.hops("registry", "tags", "team/app", "--url", registry.url)
        self.assertEqual([request.headers["Authorization"] for request in tokens.requests], [BASIC, None])

    def test_bad_services(self):
        self.check_bad_services("registry", "images")
        numbers = itertools.count()
        for last, timeout, code in [(lambda: 1, "60", 1), (lambda: next(numbers), "0.3", 10)]:
            server = self.stand_in(
                {"*": lambda _, last=last: (200, {"tags": []}, {"Link": f"<?last={last()}>; rel=next"})}
            )
            self.fails("registry", "tags", "app", "--url", server.url, "--timeout", timeout, code=code)
        for name in ["", "../x", "app:v1", "a?b"]:
            self.fails("registry", "tags", name, "--url", server.url, code=2)
