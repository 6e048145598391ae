# SPDX-License-Identifier: Apache-2.0
"""The model registry."""

from __future__ import annotations

import hashlib
import importlib
import os
import pickle
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from . import conversions, pickles
from .connection import Connection, Record, route
from .deployments import Deployment, ModelServing
from .errors import HopsError
from .views import FeatureView


class Model:
    """A version of a registered model. `info` is its record."""

    def __init__(self, connection: Connection, info: Record, alias: str | None = None) -> None:
        self._connection = connection
        self._alias = alias
        self.info: Record = info
        self.name: str = info["name"]
        self.version: int = info["version"]
        self.training_metrics: dict[str, float] = info["metrics"]

    def __repr__(self) -> str:
        return f"Model({self.name!r}, {self.version})"

    def download(self, local_path: str | os.PathLike[str] | None = None) -> str:
        """Saves the files in a new or empty directory, by default a temporary one, and verifies their digests."""
        target = Path(local_path or tempfile.mkdtemp(prefix="hops-model-")).resolve()
        if target.exists() and (not target.is_dir() or any(target.iterdir())):
            raise HopsError("conflict", f"`{target}` exists and is not an empty directory", "choose another path")
        target.parent.mkdir(parents=True, exist_ok=True)
        # No file gets its name before all files are verified.
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=".hops-") as scratch:
            for file in self.info["files"]:
                self._save(file, Path(scratch))
            target.mkdir(exist_ok=True)
            for entry in list(Path(scratch).iterdir()):
                entry.rename(target / entry.name)
        return str(target)

    def load(self) -> Any:
        """Loads the model's only pickle or joblib file, or the one named `model`. That runs its code."""
        files = [file for file in self.info["files"] if file["path"].endswith(pickles.SUFFIXES)]
        if len(files) > 1:
            files = [file for file in files if Path(file["path"]).stem == "model"]
        if len(files) != 1:
            raise HopsError("invalid", f"model `{self.name}` has no single pickle or joblib file", "use download()")
        try:
            # It also reads plain pickles.
            load = importlib.import_module("joblib").load
        except ImportError:
            load = pickle.load
        with tempfile.TemporaryDirectory() as scratch, self._save(files[0], Path(scratch)).open("rb") as stream:
            return load(stream)

    def get_feature_view(self) -> FeatureView:
        """The model's view. Its reads use the statistics that the model was trained with."""
        if not (reference := self.info.get("featureView")):
            raise HopsError("notFound", f"model `{self.name}` has no feature view")
        info = self._connection.call("GET", route("views", reference["name"]), version=reference["version"])
        view = FeatureView(self._connection, info)
        view.init_serving(self.info.get("trainingDatasetVersion"))
        return view

    def set_alias(self, alias: str) -> None:
        """Creates the alias, or moves it to this version."""
        self.info = self._connection.call("PUT", route("models", self.name, "aliases", alias), version=self.version)

    def delete_alias(self, alias: str) -> None:
        self._connection.call("DELETE", route("models", self.name, "aliases", alias))
        self.info = self._connection.call("GET", route("models", self.name), version=self.version)

    def deploy(self, name: str | None = None, **options: object) -> Deployment:
        """Serves the model and waits until it answers. `options` are flags of `hops deployment create`.

        The deployment of a model that was fetched by its alias follows that alias at each `update`.
        """
        model, version = (f"{self.name}@{self._alias}", None) if self._alias else (self.name, self.version)
        return ModelServing(self._connection.program).create_deployment(model, name=name, version=version, **options)

    def delete(self) -> None:
        self._connection.call("DELETE", route("models", self.name), version=self.version)

    def _save(self, file: Record, directory: Path) -> Path:
        # The path comes from a server.
        if {"", ".", ".."} & set(file["path"].split("/")):
            raise HopsError("failed", f"model `{self.name}` has the invalid path `{file['path']}`")
        path, digest = directory / str(file["path"]), hashlib.sha256()
        path.parent.mkdir(parents=True, exist_ok=True)
        source = self._connection.call(
            "GET", route("models", self.name, "file"), version=self.version, path=file["path"]
        )
        with path.open("wb") as stream:
            for chunk in self._connection.download(source):
                digest.update(chunk)
                stream.write(chunk)
        if digest.hexdigest() != file["sha256"]:
            message = f"the file `{file['path']}` of model `{self.name}:{self.version}` does not match its digest"
            raise HopsError("failed", message, "restore the store from a backup, or register the model again")
        return path


class NewModel:
    """A model that `save` registers."""

    def __init__(self, connection: Connection, request: Record) -> None:
        self._connection, self._request = connection, request

    def save(self, model: object) -> Model:
        """Registers a file or a directory. Any other object is pickled as `model.pkl`."""
        files = []
        with tempfile.TemporaryDirectory() as scratch:
            path = Path(model) if isinstance(model, str | os.PathLike) else Path(scratch, "model.pkl")
            if not isinstance(model, str | os.PathLike):
                path.write_bytes(pickles.pickled(model))
            sources = list_files(path)
            pickles.warn_of_missing_code(sources)
            for name, source in sources.items():
                with source.open("rb") as stream:
                    files.append({"path": name, "upload": self._connection.upload(stream, source.name)})
        return Model(self._connection, self._connection.call("POST", "/v1/models", **self._request, files=files))


class Framework:
    """Creates the models of one framework, as in `registry.sklearn.create_model(...)`."""

    def __init__(self, connection: Connection, name: str) -> None:
        self._connection, self._name = connection, name

    def create_model(
        self,
        name: str,
        version: int | None = None,
        metrics: Mapping[str, float] | None = None,
        description: str | None = None,
        input_example: object = None,
        feature_view: FeatureView | None = None,
        training_dataset_version: int | None = None,
    ) -> NewModel:
        """The default training dataset is the one that `feature_view` computed or fetched last."""
        if hasattr(input_example, "columns"):
            # As with a CSV file, the first row is the example.
            input_example = next(iter(conversions.to_rows(conversions.to_arrow(input_example)[:1])), None)
        request: Record = {"name": name, "version": version, "framework": self._name, "metrics": metrics}
        request |= {"description": description, "inputExample": input_example}
        if feature_view:
            request["featureView"] = {"name": feature_view.name, "version": feature_view.version}
            training_dataset_version = training_dataset_version or feature_view.get_last_accessed_training_dataset()
        return NewModel(self._connection, request | {"trainingDatasetVersion": training_dataset_version})


class ModelRegistry:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.python: Framework = Framework(connection, "python")
        self.sklearn: Framework = Framework(connection, "sklearn")
        self.tensorflow: Framework = Framework(connection, "tensorflow")
        self.torch: Framework = Framework(connection, "torch")

    def get_model(self, name: str, version: int | None = None) -> Model:
        """`name` can be `NAME@ALIAS`. Without an alias or a version, the model is the newest."""
        info = self._connection.call("GET", route("models", name), version=version)
        return Model(self._connection, info, alias=name.partition("@")[2] or None)

    def get_models(self, name: str | None = None) -> list[Model]:
        records = self._connection.call("GET", "/v1/models")
        return [Model(self._connection, info) for info in records if name in (None, info["name"])]


def list_files(path: Path) -> dict[str, Path]:
    """As in `hops model register`, a link must not bring a file from outside the directory into the registry."""
    if path.is_file():
        return {path.name: path}
    if not path.is_dir():
        raise HopsError("notFound", f"`{path}` is not a file or a directory")
    files, folders = {}, [path]
    while folders:
        for entry in sorted(folders.pop().iterdir()):
            if entry.is_dir() and not entry.is_symlink():
                folders.append(entry)
            elif entry.is_file() and entry.resolve().is_relative_to(path.resolve()):
                files[entry.relative_to(path).as_posix()] = entry
            else:
                raise HopsError(
                    "invalid", f"`{entry}` is not a file of `{path}`", "replace it with a copy, or remove it"
                )
    return files
