# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of docs/hops/tutorial.md on the real data."""

import json
import subprocess
import sys

from support import CACHE, CHECKOUT, HopsTest

# The features of flights as pandas computes them from the CSV files, and the model's predictions for them.
EXPECTED = """
import json, joblib, pandas as pd

flights, weather = (pd.read_csv(f"{name}.csv", parse_dates=["time_hour"]) for name in ["flights", "weather"])
flights, weather = flights.sort_values("time_hour"), weather.sort_values("time_hour")
train = pd.merge_asof(flights, weather, on="time_hour", by="origin").query("time_hour < '2013-10-01T00:00:00Z'")
stored = pd.read_parquet("train.parquet")
assert len(stored) == len(train) > 1000
assert sorted(stored.w_visib * stored.dep_delay.fillna(0.5)) == sorted(train.visib * train.dep_delay.fillna(0.5))

rows = flights.drop_duplicates(["carrier", "flight"], keep="last").sample(frac=1, random_state=1).head(300)
rows = rows.merge(weather.drop_duplicates("origin", keep="last"), on="origin")
features = pd.DataFrame({
    "w_precip": rows.precip, "w_visib": rows.visib,
    **{f"one_hot_encoder_carrier_{n}": rows.carrier == name for n, name in enumerate(sorted(set(train.carrier)))},
    "standard_scaler_hour_": (rows.hour - train.hour.mean()) / train.hour.std(ddof=0),
    "impute_mean_w_temp_": rows.temp.fillna(train.temp.mean()),
    "impute_mean_w_wind_speed_": rows.wind_speed.fillna(train.wind_speed.mean()),
})
model = joblib.load("model.pkl")
print(json.dumps([rows[["carrier", "flight"]].to_dict("records"), model.predict(features).tolist()]))
"""


class TutorialSteps(HopsTest):
    def run_program(self, *command):
        environment = self.env | {"XDG_CACHE_HOME": str(CACHE.parent)}
        options = {"cwd": self.directory, "env": environment, "timeout": 3600}
        result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        self.assertEqual(result.returncode, 0, result.stdout[-3000:] + result.stderr)
        return result.stdout

    def run_sections(self, *numbers):
        return self.run_program(sys.executable, CHECKOUT / "scripts/demo-hops", *map(str, numbers))

    def get_some_flights(self):
        """Runs section 1, and keeps the header and the flight numbers that end in 45. The demo uses all flights."""
        self.run_sections(1)
        lines = (self.directory / "flights.csv").read_text().splitlines(keepends=True)
        self.write("flights.csv", "".join(line for line in lines if line.split(",")[2].endswith(("flight", "45"))))

    def expected_predictions(self):
        keys, predictions = json.loads(self.run_program(sys.executable, "-c", EXPECTED))
        self.assertEqual(set(predictions), {True, False})
        return keys, predictions

    def predict(self, instances):
        return self.json("deployment", "predict", "delays", "--data", json.dumps(instances))["predictions"]


class TutorialTest(TutorialSteps):
    def test_the_served_model_predicts_as_pandas_and_scikit_learn_do(self):
        self.addCleanup(self.run_hops, "deployment", "delete", "delays")
        self.get_some_flights()
        # slow_tutorial.py has section 6, which trains and serves a second model.
        self.assertIn('"predictions"', self.run_sections(2, 3, 4, 5))
        keys, predictions = self.expected_predictions()
        self.assertEqual(self.predict(keys), predictions)
        self.run_sections(7)
        self.assertEqual(self.json("deployment", "list"), [])
