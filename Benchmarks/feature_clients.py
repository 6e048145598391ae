# SPDX-License-Identifier: Apache-2.0
"""One measurement through the Python client of hops or of Feast, for features.py. It prints seconds, as a JSON list.

    feature_clients.py hops|feast train|load|vectors [URL]

With the URL of a server, the client uses that instead of the local store.
It runs in the directory of the tables, and saves its result there as CLIENT-WORK.parquet. Imports and logins are not timed.
"""

import importlib
import json
import os
import random
import re
import sys
import time
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

Work = dict[str, Callable[[Any], Any]]
pandas = importlib.import_module("pandas")


def hops(url: str | None = None) -> Work:
    store = importlib.import_module("hivemind_hops").login(url, store=None if url else "store").get_feature_store()
    views = {view.name: view for view in store.get_feature_views()}
    return {
        "train": lambda labels: views["history"].get_batch_data(spine=labels, with_spine=True),
        "load": lambda _: store.get_feature_group("live").materialize_online(),
        "vectors": lambda key: views["live"].get_feature_vector({"key": key}, return_type="dict"),
    }


def feast(url: str | None = None) -> Work:
    settings = Path("feature_store.yaml")
    if url:
        text = re.sub(r"online_store: .*", f"online_store: {{type: remote, path: '{url}'}}", settings.read_text())
        (settings := Path("remote.yaml")).write_text(text)
    store = importlib.import_module("feast").FeatureStore(".", fs_yaml_file=settings)
    features = [f"history:{feature.name}" for feature in store.get_feature_view("history").features]

    def vector(key: int) -> dict[str, Any]:
        return {
            name: values[0] for name, values in store.get_online_features(features, [{"key": key}]).to_dict().items()
        }

    return {
        "train": lambda labels: store.get_historical_features(labels, features).to_df(),
        "load": lambda _: store.materialize(datetime(2000, 1, 1, tzinfo=UTC), datetime.now(UTC)),
        "vectors": vector,
    }


def main(client: str, name: str, url: str | None = None) -> None:
    work = {"hops": hops, "feast": feast}[client](url)[name]
    inputs: list[Any] = [None]
    if name == "train":
        inputs = [pandas.read_parquet("events.parquet").rename(columns={"ts": "event_timestamp"})]
        # The buffers of that read belong to neither client.
        importlib.import_module("pyarrow").default_memory_pool().release_unused()
    elif name == "vectors":
        inputs = random.Random(0).choices(range(int(os.environ["KEYS"])), k=int(os.environ["REQUESTS"]))
        for key in inputs[:100]:
            work(key)
    times, results = [], []
    for item in inputs:
        started = time.perf_counter()
        results.append(work(item))
        times.append(time.perf_counter() - started)
    if name != "load":
        (results[0] if name == "train" else pandas.DataFrame(results)).to_parquet(f"{client}-{name}.parquet")
    print("\n" + json.dumps(times))


if __name__ == "__main__":
    main(*sys.argv[1:])
