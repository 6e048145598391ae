# SPDX-License-Identifier: Apache-2.0
"""Deployments as local processes."""

import concurrent.futures
import http.client
import json
import pickle
import shutil
import socket
import sys
import urllib.parse

from deployments import post, register_factor, traffic
from support import HopsTest, wait_until

ECHO = """
class Echo:
    def predict(self, rows):
        return rows
"""
# It compares the table that it is given with the rows of its training data.
COMPARE = """
import pandas

class Compare:
    training = pandas.read_parquet("train.parquet")
    feature_names_in_ = list(training)

    def predict(self, table):
        pandas.testing.assert_frame_equal(table, self.training, check_exact=True)
        return [repr(cell) for cell in table.iloc[0]] == [repr(cell) for cell in self.training.iloc[0]]
"""


class DeploymentTest(HopsTest):
    def deploy(self, *arguments):
        deployment = self.json("deployment", "create", *arguments)
        self.addCleanup(self.run_hops, "deployment", "delete", deployment["name"])
        return deployment

    def predict(self, name, request):
        return self.json("deployment", "predict", name, "--data", json.dumps(request))["predictions"]

    def register_echo(self, *arguments):
        """A pickle whose class is a file of the model. It returns the rows that it is given."""
        (self.directory / "echo").mkdir()
        self.write("echo/echo.py", ECHO)
        self.write("echo/model.pkl", b"cecho\nEcho\n)R.")
        self.hops("model", "register", "echo", "echo", *arguments)

    def test_a_deployment_starts_stops_and_keeps_its_model(self):
        register_factor(self, 100)
        self.assertEqual(self.deploy("sum_up", "--no-start", "--replicas", 2)["status"], "Created")
        self.fails("deployment", "predict", "sumup", "[1]", code=7)
        started = self.json("deploy", "start", "sumup")
        expected = {"name": "sumup", "modelName": "sum_up", "modelVersion": 1, "status": "Running"}
        self.assertEqual(started, started | expected | {"requestedInstances": 2, "availableInstances": 2})
        self.assertEqual(self.json("deployment", "start", "sumup"), started)
        self.assertRegex(self.hops("deployment", "list"), r"^ID +NAME +MODEL +VERSION +STATUS +INSTANCES\n.*\n.* 2/2\n")
        for request in [{"instances": [[1, 2]]}, {"inputs": [[1, 2]]}, [[1, 2]], [1, 2]]:
            self.assertEqual(self.predict("sumup", request), [3])
        self.assertIn("TypeError", self.fails("deployment", "predict", "sumup", '[["a"]]', code=1))
        self.assertIn("predict 500", self.hops("deployment", "logs", "sumup", "--tail", 1))
        self.assertEqual([post(started["endpoint"], body)[0] for body in ["{", "[]", b"\xff"]], [400] * 3)

        self.fails("deployment", "create", "sum_up", code=7)
        self.assertIn("deployment `sumup`", self.fails("model", "delete", "sum_up", code=7))
        self.assertEqual(self.json("deployment", "stop", "sumup")["status"], "Stopped")
        self.hops("deployment", "start", "sumup")
        for _ in range(2):
            self.fails("deployment", "predict", "sumup", '"exit"')
        self.assertEqual(self.predict("sumup", [4]), [4])
        self.hops("deployment", "delete", "sumup")
        self.assertEqual(list((self.store / "deployments").iterdir()), [])
        self.hops("model", "delete", "sum_up")

    def test_a_rollout_fails_no_request_and_a_broken_version_is_rolled_back(self):
        for factor in [100, "broken", 0, 10]:
            register_factor(self, factor)
        first = self.deploy("sum_up", "--version", 1)
        with traffic(first["endpoint"]) as outcomes:
            self.assertRegex(self.fails("deployment", "update", "sumup", "--version", 2), "rolled back.*ValueError")
            self.assertRegex(self.fails("deployment", "update", "sumup", "--version", 3), "rolled back.*input example")
            self.assertEqual(self.json("deployment", "status", "sumup")["modelVersion"], 1)
            second = self.json("deployment", "create", "sum_up", "--instances", 2)
            wait_until(lambda: outcomes[30], "the new version answers")
        self.assertEqual(set(outcomes), {3, 30})
        self.assertEqual(second, first | {"modelVersion": 4, "requestedInstances": 2, "availableInstances": 2})
        for version in [1, 2, 3]:
            self.hops("model", "delete", "sum_up", "--version", version)

    def test_features_are_looked_up_with_the_statistics_of_the_models_dataset(self):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:int,x:double,y:int", "--online")
        self.insert("g", [{"id": 1, "x": 10, "y": 0}, {"id": 2, "x": 20, "y": 1}])
        self.hops("fv", "create", "v", "--feature-group", "g", "--labels", "y", "--transform", "min_max_scaler:x")
        self.hops("td", "compute", "v", 1)
        self.register_echo("--feature-view", "v", "--schema", "in:min_max_scaler_x_:double,id:int")
        self.insert("g", [{"id": 3, "x": 50, "y": 1}])
        self.hops("td", "compute", "v", 1)
        self.assertIn("model `echo`", self.fails("td", "delete", "v", 1, 1, code=7))
        self.assertIn("model `echo`", self.fails("fv", "delete", "v", code=7))

        self.deploy("echo")
        requests = [{"id": 3}, {"id": 1}, {"id": 9, "min_max_scaler_x_": 0.5}, [0.25, 8]]
        self.assertEqual(self.predict("echo", requests), [[4, 3], [0, 1], [0.5, 9], [0.25, 8]])
        self.assertEqual(self.predict("echo", [{"id": 3}] * 401 + [{"id": 1}]), [[4, 3]] * 401 + [[0, 1]])
        self.insert("g", [{"id": 1, "x": 15, "y": 0}])
        self.assertEqual(self.predict("echo", {"id": 1}), [[0.5, 1]])
        self.assertIn('{"id": 9}', self.fails("deployment", "predict", "echo", '{"id": 9}', code=6))
        self.assertIn("`x`", self.fails("deployment", "predict", "echo", '{"id": 1, "x": 2}', code=2))

        self.write("p.py", "class Predictor:\n  def __init__(self, features): self.predict = features.get\n")
        self.hops("deployment", "update", "echo", "--script", "p.py")
        self.assertEqual(self.predict("echo", {"id": 2}), [{"id": 2, "min_max_scaler_x_": 1}])

    def test_a_model_gets_the_types_of_its_training_data(self):
        values = {"born:date": "1990-05-17", "seen:timestamp": "2024-03-01 12:00:00.5", "tag:binary": "a\\xFF"}
        values |= {"rate:float": 0.1, "money:decimal(30,10)": "12345678901234567890.0123456789", "n:smallint": 3}
        values |= {"flag:boolean": True, "word:string": "a", "v:array<float>": [0.1], "p:struct<a:date,b:double>": None}
        row = {name.partition(":")[0]: value for name, value in values.items()} | {"p": {"a": "2024-01-01", "b": 0.5}}
        self.hops("fg", "create", "g", "--primary-key=id", "--features", ",".join(["id:int", *values]), "--online")
        self.insert("g", [{"id": 1} | row, {"id": 2}])
        self.hops("fv", "create", "v", "--feature-group=g")
        (self.directory / "m").mkdir()
        self.hops("fv", "read", "v", "--output", "m/train.parquet")
        self.write("m/compare.py", COMPARE)
        self.write("m/model.pkl", b"ccompare\nCompare\n)R.")
        self.hops("model", "register", "m", "m", "--feature-view=v")
        self.deploy("m")
        self.assertIs(self.predict("m", [{"id": 1}, {"id": 2}]), True)
        self.assertIs(self.predict("m", [{"id": 1} | row, {"id": 2, "born": None}]), True)
        self.assertIn("`born`", self.fails("deployment", "predict", "m", '{"id": 1, "born": "May"}', code=2))

    def test_request_values_and_replacements_are_transformed_and_missing_rows_imputed(self):
        self.hops("fg", "create", "labels", "--primary-key=user", "--features=user:int,km:int,y:int")
        self.hops("fg", "create", "spend", "--primary-key=user", "--features=user:int,total:double", "--online")
        self.insert("labels", [{"user": 1, "km": 1, "y": 0}, {"user": 2, "km": 3, "y": 1}])
        self.insert("spend", [{"user": 1, "total": 40}])
        self.hops("tf", "create", "--code", '@udf(float, mode="python")\ndef times(a, b): return a * b')
        options = ("--transform=impute_mean:total", "--transform=times:impute_mean_total_,km", "--request=km")
        self.hops("fv", "create", "v", "--feature-group=labels", "--join=spend LEFT user", "--labels=y", *options)
        self.hops("td", "compute", "v", 1)
        self.register_echo("--feature-view=v")
        self.deploy("echo")
        requests = [{"user": 2, "km": 5}, {"user": 1, "km": 2, "impute_mean_total_": 7}]
        self.assertEqual(self.predict("echo", requests), [[2, 5, 40, 200], [1, 2, 7, 14]])
        self.assertIn("request value `km`", self.fails("deployment", "predict", "echo", '{"user": 1}', code=2))

    def test_an_update_rolls_out_the_version_that_has_the_alias(self):
        for factor in [100, 10]:
            register_factor(self, factor)
        self.hops("model", "alias", "set", "sum_up", "production", "--version", 1)
        self.assertEqual(self.deploy("sum_up@production")["modelAlias"], "production")
        self.assertIn("deployment update sumup", self.run_hops("model", "alias", "set", "sum_up", "production").stderr)
        self.assertEqual(self.predict("sumup", [1, 2]), [3])
        self.hops("deployment", "update", "sumup")
        self.assertEqual(self.predict("sumup", [1, 2]), [30])
        self.assertNotIn("modelAlias", self.json("deployment", "update", "sumup", "--version", 1))

    def test_a_new_version_waits_for_the_store_to_predict_its_example(self):
        register_factor(self, 100)
        self.deploy("sum_up")
        script = """
            import __main__
            class Predict:
                attempts = 0
                def predict(self, inputs):
                    self.attempts += 1
                    raise __main__.Failure(503, "the store is down") if self.attempts == 1 else KeyError("broken")
        """
        self.write("p.py", "if True:" + script)
        self.assertRegex(self.fails("deployment", "update", "sumup", "--script", "p.py"), "rolled back.*broken")

    def test_a_transformer_runs_around_the_predictor_and_has_its_own_log(self):
        self.register_echo("--input-example", '{"b": 1, "a": 2}')
        transformer = """
            import os
            class Transformer:
                def preprocess(self, request):
                    print("before\\x1b[2J")
                    return {"instances": [{**row, "b": os.environ["WORD"]} for row in request["instances"]]}
                async def postprocess(self, reply):
                    return {"predictions": reply["predictions"] * 2}
        """
        self.write("t.py", "if True:" + transformer)
        endpoint = urllib.parse.urlsplit(self.deploy("echo", "--transformer", "t.py", "--env", "WORD=a=b")["endpoint"])
        self.assertEqual(self.predict("echo", {"a": None}), [["a=b", None]] * 2)
        logs = {part: self.hops("deploy", "logs", "echo", "--component", part) for part in ["predictor", "transformer"]}
        self.assertEqual(logs["transformer"], "[transformer] before\\u{1b}[2J\n" * 2)
        self.assertRegex(logs["predictor"], r"serving model echo:1\n.* predict 200 .*\n$")

        (self.store / "deployments").rename(self.directory / "moved")
        shutil.rmtree(self.directory / "moved", ignore_errors=True)

        def is_closed():
            with socket.socket() as client:
                return client.connect_ex((endpoint.hostname, endpoint.port)) != 0

        wait_until(is_closed, "the deployment has stopped without its directory")

    def test_a_deployment_can_require_a_key(self):
        old, new = "old-key-0123456789", "new-key-0123456789"
        register_factor(self, 100)
        self.assertIn(
            "16", self.fails("deployment", "create", "sum_up", "--key-file", self.write("k", "short"), code=2)
        )
        deployment = self.deploy("sum_up", "--key-file", self.write("k", f"{old}\r\n{new}\n"))
        self.assertTrue(deployment["requiresKey"])

        def statuses():
            headers = [{}, *({"Authorization": f"Bearer {key}"} for key in ("é", old, new))]
            return [post(deployment["endpoint"], "[1]", header)[0] for header in headers]

        self.assertEqual(statuses(), [401, 401, 200, 200])
        self.assertIn("--key-file", self.fails("deployment", "predict", "sumup", "[1]", code=4))
        self.assertEqual(self.json("deployment", "predict", "sumup", "[1]", "--key-file", "k"), {"predictions": [1]})
        self.hops("deployment", "update", "sumup", "--key-file", self.write("k", new))
        self.hops("deployment", "update", "sumup", "--env", "A=b", "--port", 0)
        self.assertEqual(statuses(), [401, 401, 401, 200])
        files = [path for path in self.store.rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if new.encode() in path.read_bytes()], [])
        self.assertFalse(self.json("deployment", "update", "sumup", "--no-key")["requiresKey"])
        self.assertEqual(statuses(), [200] * 4)

    def test_an_overloaded_instance_rejects_requests_and_stays_healthy(self):
        hold = self.write("hold", "")
        wait = f"    while os.path.exists({str(hold)!r}): time.sleep(0.05)"
        self.write("predictor.py", f"import os, time\nclass Predict:\n  def predict(self, inputs):\n{wait}\n")
        self.hops("model", "register", "m", "predictor.py")
        endpoint = self.deploy("m")["endpoint"]
        with concurrent.futures.ThreadPoolExecutor(140) as pool:
            try:
                replies = [pool.submit(post, endpoint, "[1]") for _ in range(140)]
                wait_until(lambda: sum(reply.done() for reply in replies) >= 44, "the surplus is rejected", seconds=50)
                health = http.client.HTTPConnection(urllib.parse.urlsplit(endpoint).netloc, timeout=50)
                self.addCleanup(health.close)
                health.request("GET", "/health")
                self.assertEqual(health.getresponse().status, 200)
            finally:
                hold.unlink()
        self.assertEqual({reply.result()[0] for reply in replies}, {200, 503})

    def test_bad_settings_create_nothing_and_a_failed_start_says_why(self):
        self.write("model.pkl", pickle.dumps({"no": "model"}))
        self.hops("model", "register", "m", "model.pkl")
        for flags in [
            ("--instances", 0),
            ("--instances", 1, "--replicas", 2),
            ("--resources", "cpu=1,cpu=2"),
            ("--resources", "memory=1x"),
            ("--name", "../x"),
            ("--script", "missing.py"),
            ("--python", "/missing"),
            ("--image", "python"),
            ("--env", "A"),
            ("--version", 2),
        ]:
            with self.subTest(flags):
                self.fails("deployment", "create", "m", *flags)
        self.assertEqual(self.json("deployment", "list"), [])
        self.assertIn("no method `predict`", self.fails("deployment", "create", "m", "--python", sys.executable))
        self.assertEqual(self.json("deployment", "info", "m")["status"], "Failed")
        self.write("slow.py", "import time; time.sleep(600)")
        self.assertIn("within 1 s", self.fails("deployment", "create", "m", "--script", "slow.py", "--timeout", "1s"))
        self.hops("deployment", "delete", "m")
