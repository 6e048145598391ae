# SPDX-License-Identifier: Apache-2.0
"""Runs Feast with its DuckDB and SQLite stores, for the comparison test and the benchmark.

Run it in a directory with one Parquet file for each view. Each has the columns `key` and `ts`, and double features.

    feast_peer.py apply NAME=TTL_SECONDS...
    feast_peer.py join ENTITIES OUTPUT
    feast_peer.py materialize
"""

import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pandas as pd
from feast import Entity, FeatureStore, FeatureView, Field, FileSource, ValueType
from feast.data_format import ParquetFormat
from feast.types import Float64
from pyarrow import parquet

CONFIGURATION = """\
project: peer
provider: local
registry: registry.db
offline_store: {type: duckdb}
online_store: {type: sqlite, path: online.db}
entity_key_serialization_version: 3
"""


def apply(*definitions):
    Path("feature_store.yaml").write_text(CONFIGURATION)
    entity = Entity(name="key", join_keys=["key"], value_type=ValueType.INT64)
    views = []
    for name, seconds in (definition.split("=") for definition in definitions):
        path = Path(f"{name}.parquet").resolve()
        columns = parquet.read_schema(path).names
        source = FileSource(
            name=name,
            path=str(path),
            file_format=ParquetFormat(),
            timestamp_field="ts",
            created_timestamp_column="created" if "created" in columns else None,
        )
        schema = [Field(name=column, dtype=Float64) for column in columns if column not in ("key", "ts", "created")]
        ttl = timedelta(seconds=int(seconds))
        views.append(FeatureView(name=name, entities=[entity], ttl=ttl, schema=schema, source=source))
    FeatureStore(".").apply([entity, *views])


def join(entities, output):
    store = FeatureStore(".")
    features = [f"{view.name}:{feature.name}" for view in store.list_feature_views() for feature in view.features]
    table = pd.read_parquet(entities).rename(columns={"ts": "event_timestamp"})
    parquet.write_table(store.get_historical_features(table, features).to_arrow(), output)


def materialize():
    FeatureStore(".").materialize(datetime(2000, 1, 1, tzinfo=UTC), datetime.now(UTC))


if __name__ == "__main__":
    {"apply": apply, "join": join, "materialize": materialize}[sys.argv[1]](*sys.argv[2:])
