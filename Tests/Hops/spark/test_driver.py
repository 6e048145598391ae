# SPDX-License-Identifier: Apache-2.0
"""The driver of the Spark app, with a stand-in for the program that runs a join."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

APP_FOLDER = Path(__file__).resolve().parents[3] / "Sources/Python/hops_spark"
# Like PySpark with its JVM, it exits while its child still runs.
JOIN = """
import json, subprocess, sys
output = json.load(sys.stdin)["output"]
child = subprocess.Popen(["sleep", "600"])
with open(f"{output}/reply.json", "w") as file:
    json.dump({"child": child.pid}, file)
"""
# A subreaper inherits orphans, as the first process of a container does.
DRIVER = """
import ctypes, io, json, os, sys, types
import hops_spark, hops_spark_app
PR_SET_CHILD_SUBREAPER = 36
assert ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0
hops_spark.__file__ = f"{sys.argv[1]}/join.py"
reply = hops_spark_app.DriverRequest.run(types.SimpleNamespace(wfile=io.BytesIO()), {"output": sys.argv[1]})
print(json.dumps({"remains": os.path.exists(f"/proc/{reply['child']}")}))
"""


class DriverTest(unittest.TestCase):
    def test_a_join_leaves_no_zombie_process(self):
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "join.py").write_text(JOIN, encoding="utf-8")
            command = [sys.executable, "-B", "-c", DRIVER, directory]
            output = subprocess.check_output(command, cwd=APP_FOLDER, timeout=120)
        self.assertEqual(json.loads(output), {"remains": False})
