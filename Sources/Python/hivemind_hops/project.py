# SPDX-License-Identifier: Apache-2.0
"""The entry points: a project and its feature store."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

from .connection import Connection, Record, route
from .deployments import ModelServing
from .errors import HopsError, warn
from .groups import FeatureGroup, Query, fields, rules, seconds
from .models import ModelRegistry
from .program import Program
from .tables import folded, names
from .views import FeatureView


def login(
    host: str | None = None,
    *,
    project: str | None = None,
    api_key_value: str | None = None,
    store: str | os.PathLike[str] | None = None,
) -> Project:
    """Opens the server `host` or the directory `store`. Without either, it opens the store that `hops` would use."""
    if (host is not None and store is not None) or "" in (host, store):
        raise HopsError("invalid", "give either `host` or `store`, and not an empty one")
    connection = Connection(Program(None if store is None else os.fspath(store), host, project, api_key_value))
    try:
        # This reports a wrong address or key here, and not in a later call.
        connection.call("GET", "/v1/projects")
    except BaseException:
        connection.close()
        raise
    return Project(connection)


class Project:
    """Its connection stays open until `close`, or until no object uses it."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def __enter__(self) -> Project:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._connection.close()

    def get_feature_store(self) -> FeatureStore:
        return FeatureStore(self._connection)

    def get_model_registry(self) -> ModelRegistry:
        return ModelRegistry(self._connection)

    def get_model_serving(self) -> ModelServing:
        return ModelServing(self._connection.program)

    def call(self, method: str, path: str, /, **request: Any) -> Any:
        """Runs any operation of the HTTP API, such as `call("GET", "/v1/jobs")`."""
        if not re.fullmatch(r"[A-Z]+ /[!-~]*", f"{method} {path}"):
            raise HopsError("invalid", "invalid method or path", 'write them as "GET", "/v1/jobs", and encode the path')
        return self._connection.call(method, path, **request)


class FeatureStore:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def create_feature_group(
        self,
        name: str,
        version: int = 1,
        *,
        primary_key: Sequence[str],
        event_time: str | None = None,
        features: Mapping[str, str] | None = None,
        online_enabled: bool | None = None,
        partition_key: Sequence[str] | None = None,
        ttl: timedelta | str | float | None = None,
        time_unit: str | None = None,
        checks: Sequence[str] = (),
        warn: Sequence[str] = (),
        description: str | None = None,
    ) -> FeatureGroup:
        """`features` maps names to types. Without it, the first insert creates the group with the table's columns."""
        request: Record = {
            "name": name,
            "version": version,
            "primaryKey": names(primary_key),
            "eventTime": event_time,
            "onlineEnabled": online_enabled,
            "partitionKey": names(partition_key),
            "ttlSeconds": None if ttl is None else seconds(ttl),
            "timeUnit": time_unit,
            "checks": rules(checks, warn),
            "description": description,
        }
        if features is not None:
            request = self._create("groups", request | {"features": fields(features)})
        return FeatureGroup(self._connection, request)

    def get_feature_group(self, name: str, version: int | None = None) -> FeatureGroup:
        """The default version is the newest."""
        return FeatureGroup(self._connection, self._connection.call("GET", route("groups", name), version=version))

    def get_or_create_feature_group(self, name: str, version: int = 1, **definition: Any) -> FeatureGroup:
        """Takes the arguments of `create_feature_group`. An existing group stays as it is; a difference is a warning."""
        store = ReusingStore(self._connection)
        if not definition and (info := store.find("groups", name, version)):
            return FeatureGroup(self._connection, info)
        definition.setdefault("primary_key", ())
        group = store.create_feature_group(name, version, **definition)
        if "id" not in group.info:
            request = group.info
            group._find_existing = lambda: store.existing("groups", request)
            group.info = group._find_existing() or request
        return group

    def get_feature_groups(self) -> list[FeatureGroup]:
        return [FeatureGroup(self._connection, info) for info in self._connection.call("GET", "/v1/groups")]

    def create_feature_view(
        self,
        name: str,
        query: Query,
        version: int = 1,
        *,
        labels: Sequence[str] | None = None,
        transformation_functions: Sequence[str] | None = None,
        windows: Sequence[str] | None = None,
        request_values: Sequence[str] | None = None,
        features: Sequence[str] | None = None,
        description: str | None = None,
    ) -> FeatureView:
        """The strings are those of `hops fv create`. `features` replaces the selection of `query`."""
        request = {
            "name": name,
            "version": version,
            "featureGroup": {"name": query.group.name, "version": query.group.version},
            "joins": [join.clause() for join in query.joins],
            "features": names(features) or query.columns(),
            "exactJoins": any(join.query.selected for join in query.joins) or None,
            "labels": names(labels),
            "transformations": names(transformation_functions),
            "windows": names(windows),
            "requestValues": names(request_values),
            "description": description,
        }
        return FeatureView(self._connection, self._create("views", request))

    def get_feature_view(self, name: str, version: int = 1) -> FeatureView:
        return FeatureView(self._connection, self._connection.call("GET", route("views", name), version=version))

    def get_or_create_feature_view(self, name: str, query: Query, version: int = 1, **definition: Any) -> FeatureView:
        """Takes the arguments of `create_feature_view`. An existing view stays as it is; a difference is a warning."""
        return ReusingStore(self._connection).create_feature_view(name, query, version, **definition)

    def get_feature_views(self) -> list[FeatureView]:
        return [FeatureView(self._connection, info) for info in self._connection.call("GET", "/v1/views")]

    def create_transformation_functions(self, source_code: str, version: int | None = None) -> list[Record]:
        """Registers every `@udf` function of the source."""
        return list(self._connection.call("POST", "/v1/transformations", sourceCode=source_code, version=version))

    def plan(self, path: str | os.PathLike[str]) -> Record:
        """The `changes` that `apply` would make for a file of definitions."""
        return dict(self._connection.program.run("plan", f"--file={os.fspath(path)}"))

    def apply(self, path: str | os.PathLike[str]) -> Record:
        return dict(self._connection.program.run("apply", f"--file={os.fspath(path)}"))

    def _create(self, kind: str, request: Record) -> Record:
        return dict(self._connection.call("POST", route(kind), **request))


class ReusingStore(FeatureStore):
    """Returns an existing group or view instead of creating it, also if another process has just created it."""

    def _create(self, kind: str, request: Record) -> Record:
        try:
            return self.existing(kind, request) or super()._create(kind, request)
        except HopsError as error:
            if error.code != "conflict" or not (info := self.existing(kind, request)):
                raise
            return info

    def existing(self, kind: str, request: Record) -> Record | None:
        """Warns about all that `apply` would change or reject."""
        if not (info := self.find(kind, request["name"], request["version"])):
            return None
        subject = f"feature {kind[:-1]} `{info['name']}`"
        wanted = request | {"version": info["version"], "description": request["description"] or info["description"]}
        if kind == "groups":
            key = [feature["name"] for feature in info["features"] if feature["primary"]]
            if set(folded(request["primaryKey"]) or key) != set(key):
                warn([f"{subject} exists with another `primary_key`: {', '.join(key)}"])
                return info
            wanted.setdefault("features", info["features"])
            wanted |= {"primaryKey": key, "embeddings": info.get("embeddingIndex", {}).get("features")}
        definitions: Record = {kind: [wanted]}
        try:
            plan = self._connection.call("POST", "/v1/definitions/plan", **definitions)
        except HopsError as error:
            if error.code not in ("conflict", "invalid"):
                raise
            difference = f"{error.message}; to change it, choose a new `version`"
        else:
            difference = ", ".join(plan["changes"][0]["details"])
            difference = difference and f"`apply` would {difference}"
        if difference:
            warn([f"the existing {subject} is used, although its definition differs: {difference}"])
        return info

    def find(self, kind: str, name: str, version: int) -> Record | None:
        try:
            return dict(self._connection.call("GET", route(kind, name), version=version))
        except HopsError as error:
            if error.code != "notFound":
                raise
            return None
