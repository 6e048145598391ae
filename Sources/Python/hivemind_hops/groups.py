# SPDX-License-Identifier: Apache-2.0
"""Feature groups, and the queries that views are made of."""

from __future__ import annotations

import itertools
import numbers
import os
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, Literal

from . import conversions, tables
from .connection import Connection, Record, route
from .errors import HopsError
from .tables import Frame, FrameType, InputOptions, Rows, Source, folded, names


def fields(features: Mapping[str, str]) -> list[Record]:
    return [{"name": name, "type": kind} for name, kind in features.items()]


def rules(checks: Sequence[str], warnings: Sequence[str]) -> list[Record] | None:
    actions = {"reject": names(checks), "warn": names(warnings)}
    return [{"rule": rule, "action": action} for action in actions for rule in actions[action] or ()] or None


def seconds(ttl: Any) -> int:
    if type(ttl).__name__ == "timedelta64":
        # NumPy calls it an integer, whatever its unit.
        ttl = ttl.astype("timedelta64[us]").item()
    if isinstance(ttl, timedelta):
        return int(ttl.total_seconds())
    is_number = isinstance(ttl, numbers.Real) and not isinstance(ttl, bool)
    if (is_number or str(ttl).isdecimal()) and float(ttl).is_integer():
        return int(float(ttl))
    if not re.fullmatch(r"([0-9]+[smhdw])+", str(ttl)):
        raise HopsError("invalid", f"invalid `ttl`: {ttl}", 'give a timedelta, whole seconds, or a text such as "2h"')
    units = {"s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
    return sum(int(count) * units[unit] for count, unit in re.findall(r"([0-9]+)(.)", ttl))


class FeatureGroup:
    """A version of a feature group. `info` is its record, or its definition until the first insert creates it."""

    def __init__(self, connection: Connection, info: Record) -> None:
        self._connection = connection
        self.info: Record = info
        # Finds the group if another process creates it before the first insert.
        self._find_existing: Callable[[], Record | None] = lambda: None

    def __repr__(self) -> str:
        return f"FeatureGroup({self.name!r}, {self.version})"

    @property
    def name(self) -> str:
        return str(self.info["name"])

    @property
    def version(self) -> int:
        return int(self.info["version"])

    @property
    def features(self) -> dict[str, str]:
        """The names and types."""
        return {feature["name"]: feature["type"] for feature in self.info.get("features", [])}

    def insert(
        self, features: Source, write_options: InputOptions | None = None, *, online_only: bool = False
    ) -> Record:
        """Inserts all rows or none. A row updates the features that it names in one with the same key and time."""
        options = tables.input_options(write_options)
        features = conversions.with_unnamed(features)
        if "id" not in self.info:
            if isinstance(features, str | os.PathLike):
                raise HopsError(
                    "invalid", "a file cannot define a group", "give the group `features`, or insert a table"
                )
            table = conversions.to_arrow(features)
            types = conversions.feature_types(table)
            features = table
            if reply := self._create(types, features, input=options, onlineOnly=online_only):
                return reply
        file = tables.upload(self._connection, features, self.features.get)
        return self._call("POST", "rows", file=file, input=options, onlineOnly=online_only)

    def read(
        self, *, commit: int | None = None, limit: int | None = None, dataframe_type: FrameType = "pandas"
    ) -> Frame:
        """The offline rows, now or as they were after a commit."""
        # Without a limit, the store returns only a preview.
        result = self._call("GET", "rows", commit=commit, limit=2**53 if limit is None else limit, format="parquet")
        return tables.to_frame(tables.download(self._connection, result), dataframe_type)

    def show(self, n: int = 10) -> Frame:
        return self.read(limit=n)

    def delete_rows(
        self,
        keys: Source | None = None,
        write_options: InputOptions | None = None,
        *,
        where: Mapping[str, Any] | Rows | None = None,
        erase: bool = False,
        partial_key: bool = False,
    ) -> Record:
        """Deletes offline and online. `erase` also removes the history, and lists the `datasets` that hold the keys.

        `where` selects rows by any columns instead of `keys`, as `{"user_id": [7, 8]}` or a table of alternatives.
        """
        if (keys is None) == (where is None):
            raise HopsError("invalid", "give either `keys` or `where`")
        if isinstance(where, Mapping):
            choices = ([(name, value) for value in self._choices(name, given)] for name, given in where.items())
            where = [dict(pairs) for pairs in itertools.product(*choices)]
        if where is not None:
            where = conversions.to_entries(where, lambda name: self.features.get(name, ""))
        options, file = tables.input_options(write_options), tables.upload(self._connection, keys, self.features.get)
        return self._call(
            "POST", "delete-rows", file=file, where=where, input=options, erase=erase, partialKey=partial_key
        )

    def append_features(self, features: Mapping[str, str]) -> None:
        """Existing rows have null there until `fill` sets a value."""
        self._update(addFeatures=fields(features))

    def widen_features(self, features: Mapping[str, str]) -> None:
        """Gives features larger types, as `{"clicks": "bigint"}`. Existing views follow."""
        self._update(widenFeatures=fields(features))

    def fill(self, features: Source, write_options: InputOptions | None = None) -> Record:
        """Sets some features of existing rows. Each row has the primary key, the event time and those features."""
        file = tables.upload(self._connection, conversions.with_unnamed(features), self.features.get)
        return self._call("POST", "fill", file=file, input=tables.input_options(write_options))

    def set_ttl(self, ttl: timedelta | str | float | None) -> None:
        """None removes the TTL."""
        self._update(ttlSeconds=None if ttl is None else seconds(ttl), removeTtl=ttl is None)

    def add_checks(self, checks: Sequence[str] = (), *, warn: Sequence[str] = ()) -> None:
        """Adds rules such as `age between 0 and 120`. Those in `warn` do not reject an insert."""
        self._update(addChecks=rules(checks, warn))

    def remove_checks(self, checks: Sequence[str]) -> None:
        self._update(removeChecks=names(checks))

    def enable_online(self) -> None:
        self._update(onlineEnabled=True)

    def materialize(self) -> Record:
        """Commits the online-only rows, so that windows and training data have them."""
        return self._call("POST", "materialize")

    def materialize_online(self) -> Record:
        """Loads the online store again. Inserts do not need this."""
        return self._call("POST", "materialize-online")

    def commit_details(self) -> list[Record]:
        return list(self._connection.call("GET", route("groups", self.name, "commits"), version=self.version))

    def get_statistics(self) -> Record:
        return self._call("GET", "statistics")

    def delete(self) -> None:
        self._call("DELETE")

    def select_all(self) -> Query:
        return Query(self)

    def select(self, features: Sequence[str]) -> Query:
        return Query(self, tuple(folded(features)))

    def select_except(self, features: Sequence[str]) -> Query:
        excluded = set(folded(features))
        if unknown := excluded - set(self.features):
            raise HopsError("invalid", f"there is no feature `{min(unknown)}` in `{self.name}`")
        return self.select([name for name in self.features if name not in excluded])

    def _choices(self, name: str, given: Any) -> list[Any]:
        """A list is one value only for an array feature."""
        is_list = isinstance(given, list | tuple | set | range) or bool(getattr(given, "shape", None))
        return list(given) if is_list and not self.features.get(folded(name)[0], "").startswith("array") else [given]

    def _create(self, types: Mapping[str, str], rows: Source, **request: Any) -> Record | None:
        """Creates the group with its first rows. None if it adopts the group of another process instead."""
        path, definition = route("groups", self.name), self.info | {"features": fields(types)}
        try:
            known = {conversions.feature_name(name): kind for name, kind in types.items()}
            file = tables.upload(self._connection, rows, known.get)
            reply = self._connection.call("POST", path + "/rows", create=definition, file=file, **request)
        except HopsError as error:
            if error.code != "conflict" or not (existing := self._find_existing()):
                raise
            self.info = existing
            return None
        self.info = self._connection.call("GET", path, version=reply["version"])
        return dict(reply)

    def _update(self, **request: object) -> None:
        self.info = self._call("POST", "update", **request)["group"]

    def _call(self, method: str, *path: str, **request: Any) -> Record:
        if "id" not in self.info:
            raise HopsError("notFound", f"feature group `{self.name}` is not created yet", "insert a table first")
        return dict(self._connection.call(method, route("groups", self.name, *path), version=self.version, **request))


@dataclass(frozen=True)
class Join:
    query: Query
    kind: str
    pairs: tuple[tuple[str, str], ...]
    prefix: str

    def clause(self) -> str:
        """As `hops fv create --join` takes it."""
        group, keys = self.query.group, ",".join(f"{left}={right}" for left, right in self.pairs)
        return f"{group.name}:{group.version} {self.kind} {keys} {self.prefix}"

    def columns(self) -> list[str]:
        """The right side of an equal pair would repeat the left side."""
        repeated = [right for left, right in self.pairs if left == right]
        return [self.prefix + name for name in self.query.selected or self.query.group.features if name not in repeated]


@dataclass(frozen=True)
class Query:
    """Some features of a group, and joins. Groups with an event time are joined at the time of each row."""

    group: FeatureGroup
    selected: tuple[str, ...] | None = None
    joins: tuple[Join, ...] = ()

    def __post_init__(self) -> None:
        if self.selected == ():
            raise HopsError("invalid", f"the query selects no feature of `{self.group.name}`")

    def join(
        self,
        sub_query: Query,
        on: Sequence[str] | None = None,
        left_on: Sequence[str] | None = None,
        right_on: Sequence[str] | None = None,
        join_type: Literal["left", "inner", "right", "full"] = "left",
        prefix: str = "",
    ) -> Query:
        """By default, the join is on the primary key of the joined group."""
        if sub_query.joins:
            raise HopsError("invalid", "a joined query cannot have joins", "chain them: a.join(b).join(c)")
        info = sub_query.group.info
        key = [
            item["name"]
            for item in info.get("features", [])
            if item["primary"] and item["name"] != info.get("eventTime")
        ]
        right = folded(on or right_on) or key
        left = folded(on or left_on) or right
        if not right or len(left) != len(right) or (on and (left_on or right_on)):
            raise HopsError("invalid", "give either `on`, or `left_on` and `right_on` with as many columns")
        join = Join(sub_query, join_type.upper(), tuple(zip(left, right, strict=True)), prefix)
        return replace(self, joins=(*self.joins, join))

    def columns(self) -> list[str] | None:
        """As `hops fv create --features` takes them."""
        if not any(join.query.selected for join in self.joins):
            return names(self.selected)
        return [*(self.selected or self.group.features), *(name for join in self.joins for name in join.columns())]
