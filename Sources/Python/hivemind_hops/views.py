# SPDX-License-Identifier: Apache-2.0
"""Feature views: training data, batch reads and online reads."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, Literal, overload

import pyarrow as pa

from . import conversions, tables
from .connection import Connection, Record, route
from .errors import HopsError
from .tables import Frame, FrameType, InputOptions, Rows, Source, names
from .values import Time, plain, typed

# The server's limit for one request.
ENTRIES_MAX = 10000
# Fractions stay text until their type is known, so decimals stay exact.
EXACT_DECODER = json.JSONDecoder(parse_float=str)


class FeatureView:
    """A version of a feature view. `info` is its record.

    A `spine` is a table of labels: it has the keys, a time and the request values, and any other columns.
    """

    def __init__(self, connection: Connection, info: Record) -> None:
        self._connection = connection
        self.info: Record = info
        self.name: str = info["name"]
        self.version: int = info["version"]
        self._serving_dataset: int | None = None
        self._last_dataset: int | None = None
        self._vectors_path: str = route("views", self.name, "vectors")
        # The columns of online vectors, by their digest. Another dataset or a wider type changes them.
        self._columns: dict[str | None, dict[str, str]] = {}
        self._input_types: dict[str, str] = {}

    def __repr__(self) -> str:
        return f"FeatureView({self.name!r}, {self.version})"

    def init_serving(self, training_dataset_version: int | None = None) -> None:
        """Chooses the dataset whose statistics transform online and batch reads. The default is the first one."""
        self._serving_dataset = training_dataset_version

    @overload
    def get_feature_vector(
        self,
        entry: Mapping[str, Any],
        *,
        request_parameters: Mapping[str, Any] | None = None,
        return_type: Literal["list"] = "list",
    ) -> list[Any]: ...

    @overload
    def get_feature_vector(
        self,
        entry: Mapping[str, Any],
        *,
        request_parameters: Mapping[str, Any] | None = None,
        return_type: Literal["dict"],
    ) -> dict[str, Any]: ...

    @overload
    def get_feature_vector(
        self, entry: Mapping[str, Any], *, request_parameters: Mapping[str, Any] | None = None, return_type: FrameType
    ) -> Frame: ...

    def get_feature_vector(
        self,
        entry: Mapping[str, Any],
        *,
        request_parameters: Mapping[str, Any] | None = None,
        return_type: Literal["list", "dict"] | FrameType = "list",
    ) -> Any:
        """The online features for the keys and request values. Those of an unknown key are None."""
        if hasattr(entry, "columns"):
            rows = conversions.to_entries(entry, self._input_type)
            if len(rows) != 1:
                raise HopsError("invalid", f"the entry is a table of {len(rows)} rows", "use `get_feature_vectors`")
            entry = rows[0]
        vectors = self.get_feature_vectors([{**entry, **(request_parameters or {})}], return_type=return_type)
        return vectors[0] if return_type in ("list", "dict") else vectors

    def get_feature_vectors(
        self, entry: Rows, *, return_type: Literal["list", "dict"] | FrameType = "list", allow_missing: bool = True
    ) -> Any:
        """One vector for each row of keys and request values, as a list of vectors or as a table."""
        entries = conversions.to_entries(entry, self._input_type)
        rows: list[list[Any]] = []
        for start in range(0, len(entries) or 1, ENTRIES_MAX):
            reply, columns = self._read_online(entries[start : start + ENTRIES_MAX])
            if reply["missing"] and not allow_missing:
                raise HopsError("notFound", f"no features found for {entries[start + reply['missing'][0]]}")
            rows += [list(map(typed, row.values(), columns.values())) for row in reply["rows"]]
        if return_type == "list":
            return rows
        if return_type == "dict":
            return [dict(zip(columns, row, strict=True)) for row in rows]
        arrays = {
            name: pa.array([row[index] for row in rows], conversions.arrow_type(kind))
            for index, (name, kind) in enumerate(columns.items())
        }
        return tables.to_frame(pa.table(arrays), return_type)

    def _read_online(self, entries: Sequence[Any], with_types: bool = False) -> tuple[Record, dict[str, str]]:
        """The reply and the types of its columns. It asks for them only if they are not known yet."""
        reply = self._connection.call(
            "POST",
            self._vectors_path,
            decoder=EXACT_DECODER,
            version=self.version,
            tdVersion=self._serving_dataset,
            entries=entries,
            withColumns=with_types or not self._columns or not entries or None,
        )
        digest = reply.get("columnsDigest")
        if "columns" not in reply:
            known = self._columns.get(digest)
            return self._read_online(entries, with_types=True) if known is None else (reply, known)
        columns = {column["name"]: column["type"] for column in reply["columns"]}
        if digest:
            self._columns[digest] = columns
        return reply, columns

    def get_batch_data(
        self,
        start_time: Time | None = None,
        end_time: Time | None = None,
        *,
        spine: Source | None = None,
        time_column: str | None = None,
        read_options: InputOptions | None = None,
        extra_filter: str | None = None,
        with_labels: bool = False,
        with_spine: bool = False,
        limit: int | None = None,
        engine: Literal["duckdb", "spark"] | None = None,
        dataframe_type: FrameType = "pandas",
    ) -> Frame:
        """The rows of the first group or of `spine`, each with the features at its time. Nothing is stored.

        The columns are those of an online vector. `with_labels` adds the labels, and `with_spine` the spine's columns.
        """
        reply = self._call(
            "POST",
            "rows",
            **self._spine(spine, time_column, read_options),
            tdVersion=self._serving_dataset,
            startTime=start_time,
            endTime=end_time,
            filter=extra_filter,
            withLabels=with_labels,
            limit=limit,
            engine=engine,
            format="parquet",
            compressed=not self._connection.is_local,
        )
        result = reply["result"]
        table = tables.download(self._connection, result)
        if spine is not None and not with_spine:
            table = table.select(result["inputColumns"] + result["labelColumns"])
        return tables.to_frame(table, dataframe_type)

    def create_training_data(
        self,
        start_time: Time | None = None,
        end_time: Time | None = None,
        *,
        spine: Source | None = None,
        time_column: str | None = None,
        read_options: InputOptions | None = None,
        labels: Sequence[str] | None = None,
        splits: Mapping[str, float | tuple[Time | None, Time | None]] | None = None,
        seed: int | None = None,
        extra_filter: str | None = None,
        description: str | None = None,
        engine: Literal["duckdb", "spark"] | None = None,
    ) -> TrainingDataset:
        """Computes and stores a dataset. `splits` gives `train`, `validation` and `test` a share or a range of times."""
        parts = [
            f"{name}:{'..'.join(plain(time) or '' for time in size) if isinstance(size, tuple | list) else size}"
            for name, size in (splits or {}).items()
        ]
        info = self._call(
            "POST",
            "compute",
            **self._spine(spine, time_column, read_options),
            startTime=start_time,
            endTime=end_time,
            labels=names(labels),
            splits=parts or None,
            seed=seed,
            filter=extra_filter,
            description=description,
            engine=engine,
        )
        self._last_dataset = info["version"]
        return TrainingDataset(self, info)

    def training_data(
        self,
        *,
        spine: Source | None = None,
        labels: Sequence[str] | None = None,
        dataframe_type: FrameType = "pandas",
        **options: Any,
    ) -> tuple[Frame, Frame]:
        """Computes a dataset, and returns X and y. `options` are those of `create_training_data`."""
        dataset = self.create_training_data(spine=spine, labels=labels, **options)
        return dataset.get_split(labels=labels, dataframe_type=dataframe_type)

    def train_test_split(
        self,
        test_size: float | None = None,
        *,
        test_start: Time | None = None,
        spine: Source | None = None,
        labels: Sequence[str] | None = None,
        seed: int | None = None,
        dataframe_type: FrameType = "pandas",
        **options: Any,
    ) -> tuple[Frame, Frame, Frame, Frame]:
        """Computes a dataset that is split at random or at a time, and returns X_train, X_test, y_train and y_test."""
        if (test_size is None) == (test_start is None):
            raise HopsError("invalid", "give either `test_size` or `test_start`")
        by_time = {"train": (None, test_start), "test": (test_start, None)}
        splits = by_time if test_size is None else {"train": round(1 - test_size, 12), "test": test_size}
        dataset = self.create_training_data(spine=spine, labels=labels, splits=splits, seed=seed, **options)
        return self.get_train_test_split(dataset.version, labels=labels, dataframe_type=dataframe_type)

    def get_training_data(
        self,
        training_dataset_version: int,
        *,
        labels: Sequence[str] | None = None,
        dataframe_type: FrameType = "pandas",
    ) -> tuple[Frame, Frame]:
        dataset = self.get_training_dataset(training_dataset_version)
        return dataset.get_split(labels=labels, dataframe_type=dataframe_type)

    def get_train_test_split(
        self,
        training_dataset_version: int,
        *,
        labels: Sequence[str] | None = None,
        dataframe_type: FrameType = "pandas",
    ) -> tuple[Frame, Frame, Frame, Frame]:
        dataset = self.get_training_dataset(training_dataset_version)
        train, test = (
            dataset.get_split(name, labels=labels, dataframe_type=dataframe_type) for name in ("train", "test")
        )
        return train[0], test[0], train[1], test[1]

    def get_training_dataset(self, version: int) -> TrainingDataset:
        dataset = TrainingDataset(self, self._call("GET", "datasets", str(version)))
        self._last_dataset = version
        return dataset

    def get_training_datasets(self) -> list[TrainingDataset]:
        return [TrainingDataset(self, info) for info in self._call("GET", "datasets")]

    def get_last_accessed_training_dataset(self) -> int | None:
        """The version that this object computed or fetched last. A model that is registered with it records that one."""
        return self._last_dataset

    def verify(self, *, spine: Source | None = None, limit: int | None = None) -> Record:
        """Compares online and offline values. `ok` is false if the report has `differences` or `leaks`."""
        entities = tables.upload(self._connection, spine, self._input_type)
        report = self._call("POST", "verify", tdVersion=self._serving_dataset, entities=entities, limit=limit)
        return {"ok": not report["numDifferent"] and not report["leaks"], **report}

    def drift(
        self,
        training_dataset_version: int | None = None,
        *,
        start_time: Time | None = None,
        end_time: Time | None = None,
        spine: Source | None = None,
        time_column: str | None = None,
        read_options: InputOptions | None = None,
        features: Sequence[str] | None = None,
        threshold: float | None = None,
    ) -> Record:
        """Compares current rows with a dataset, by default the newest. `drifted` is true if any of `features` has."""
        return dict(
            self._call(
                "POST",
                "drift",
                **self._spine(spine, time_column, read_options),
                tdVersion=training_dataset_version,
                startTime=start_time,
                endTime=end_time,
                features=names(features),
                threshold=threshold,
            )
        )

    def delete(self) -> None:
        """Deletes this version and its training datasets."""
        self._call("DELETE")

    def _input_type(self, column: str) -> str:
        """The type of a key, a label or a request value. It is empty for any other column."""
        if not self._input_types:
            info, types = self.info, dict[str, str]()
            joined = [key["left"] for join in info["joins"] for key in join["keys"]]
            prefixes = ["", *(join.get("prefix") or "" for join in info["joins"])]
            for index, (group, prefix) in enumerate(zip(info["featureGroups"], prefixes, strict=True)):
                record = self._connection.call("GET", route("groups", group["name"]), version=group["version"])
                for feature in record["features"]:
                    if feature["primary"] or {"table": index, "feature": feature["name"]} in joined:
                        types.setdefault(prefix + feature["name"], feature["type"])
            labels = [feature for feature in info["features"] if feature["name"] in info["label"]]
            self._input_types = types | {item["name"]: item["type"] for item in labels + info.get("requestValues", [])}
        return self._input_types.get(column, "")

    def _spine(self, spine: Source | None, time_column: str | None, options: InputOptions | None) -> Record:
        settings = {"timeColumn": time_column, "inputOptions": tables.input_options(options)}
        return {**settings, "entities": tables.upload(self._connection, spine, self._input_type)}

    def _call(self, method: str, *path: str, **request: Any) -> Any:
        return self._connection.call(method, route("views", self.name, *path), version=self.version, **request)


class TrainingDataset:
    """Stored rows of a view. `info` is its record."""

    def __init__(self, view: FeatureView, info: Record) -> None:
        self._view = view
        self.info: Record = info
        self.version: int = info["version"]

    def __repr__(self) -> str:
        return f"TrainingDataset({self._view!r}, {self.version})"

    def read(self, split: str | None = None, *, dataframe_type: FrameType = "pandas") -> Frame:
        """All columns of one split, or of all splits."""
        return tables.to_frame(tables.download(self._view._connection, self._rows(split)), dataframe_type)

    def get_split(
        self, split: str | None = None, *, labels: Sequence[str] | None = None, dataframe_type: FrameType = "pandas"
    ) -> tuple[Frame, Frame]:
        """X and y. X has the columns of an online vector, in their order.

        y has `labels`, or else the labels of the dataset and all columns that are computed from them.
        """
        result = self._rows(split, names(labels))
        inputs, targets = result["inputColumns"], result["labelColumns"]
        table = tables.download(self._view._connection, result)
        # In an old dataset, a function of a label and a feature may have dropped the feature.
        if missing := set(inputs) - set(table.column_names):
            command = f"hops td compute {self._view.name} {self._view.version} --td-version {self.version}"
            raise HopsError("invalid", f"the dataset lacks the input `{min(missing)}`", f"run `{command}`")
        y = tables.to_frame(table.select(targets), dataframe_type) if targets else None
        return tables.to_frame(table.select(inputs), dataframe_type), y

    def delete(self) -> None:
        self._view._call("DELETE", "datasets", str(self.version))

    def _rows(self, split: str | None, labels: list[str] | None = None) -> Any:
        return self._view._call(
            "GET", "dataset-rows", tdVersion=self.version, split=split, labels=labels, format="parquet"
        )
