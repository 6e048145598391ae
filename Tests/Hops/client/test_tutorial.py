# SPDX-License-Identifier: Apache-2.0
"""Runs docs/hops/python.md on the real data, with the client from its wheel."""

import os
import re
import subprocess
import sys

from support import CACHE, CHECKOUT, HOPS, HopsTest

CHECKS = """
assert hivemind_hops.__file__.endswith("site/hivemind_hops/__init__.py")
rows = pd.concat([X_train, X_test])
assert len(rows) == len(flights) > 1000
for label, row in zip(labels.head(30).itertuples(), X_train.head(30).itertuples(), strict=True):
    age = label.event_timestamp - flights.departed
    recent = flights[(flights.origin == label.origin) & (age > pd.Timedelta(0)) & (age <= pd.Timedelta(days=1))]
    assert row.departures_count_1d == len(recent), (label, row)

now = pd.DataFrame([request | {"event_timestamp": pd.Timestamp.now("UTC")}])
offline = served.get_batch_data(spine=now)
pd.testing.assert_frame_equal(vector, offline, check_exact=True)
assert vector.departures_count_1d[0] > 0
assert deployment.predict(inputs=[request])["predictions"] == classifier.predict(offline).tolist()
"""


class InstalledTest(HopsTest):
    def run_program(self, *command, **environment):
        environment = self.env | {"XDG_CACHE_HOME": str(CACHE.parent)} | environment
        options = {"cwd": self.directory, "env": environment, "timeout": 3000}
        result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        self.assertEqual(result.returncode, 0, result.stdout[-3000:] + result.stderr)
        return result.stdout

    def install(self, source=None, **environment):
        """Installs the client from `source` or a new wheel. Its dependencies are those of the tests."""
        if not source:
            self.run_program(CHECKOUT / "packaging/hops/wheel", PACKAGE_DIR="out")
            (source,) = (self.directory / "out").glob("*.whl")
        options = ["--no-index", "--no-deps", "--no-build-isolation", "--disable-pip-version-check"]
        self.run_program(sys.executable, "-m", "pip", "install", *options, "--target", "site", source, **environment)
        self.env |= {"PYTHONPATH": str(self.directory / "site"), "HOPS_PROGRAM": os.fspath(HOPS)}


class TutorialTest(InstalledTest):
    def test_the_online_vector_and_the_served_model_match_the_training_data(self):
        self.install()
        self.addCleanup(self.run_hops, "deployment", "delete", "delays")
        page = (CHECKOUT / "docs/hops/python.md").read_text()
        first, *middle, last = re.findall(r"(?ms)^```python\n(.*?)^```$", page)
        # A few flights are enough. None may leave the window of one day while the test runs.
        sample = "flights = flights[(flights.index % 200 == 0) | (flights.month * 100 + flights.day == 1231)]\n"
        sample += "age = pd.Timestamp.now('UTC') - flights.departed\n"
        sample += "flights = flights[~age.between(pd.Timedelta(hours=23), pd.Timedelta(hours=25))]\n"
        script = self.write("tutorial.py", "\n".join([first, sample, *middle, CHECKS, last]))
        self.assertIn("'predictions'", self.run_program(sys.executable, script))
        self.assertEqual(self.json("deployment", "list"), [])
