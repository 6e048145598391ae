# SPDX-License-Identifier: Apache-2.0
"""Deployments. They run on this machine or on a cluster, so the program `hops` manages them and not the server."""

from collections.abc import Mapping
from typing import Any

from . import conversions
from .connection import Record
from .errors import DEPLOYMENT_ARGUMENTS, HopsError
from .program import Program
from .values import to_json


def flags(options: Mapping[str, object]) -> list[str]:
    """A list repeats its flag, and a dictionary repeats it with `NAME=VALUE`."""
    words = []
    for name, given in options.items():
        flag = "--" + name.replace("_", "-")
        if isinstance(given, Mapping):
            given = [f"{key}={value}" for key, value in given.items()]
        for value in given if isinstance(given, list | tuple) else [given]:
            if value is not None and value is not False:
                words.append(flag if value is True else f"{flag}={value}")
    return words


class Deployment:
    """The keyword arguments of its methods are the flags of the same verbs of `hops deployment`."""

    def __init__(self, program: Program, name: str) -> None:
        self._program = program
        self.name: str = name

    def __repr__(self) -> str:
        return f"Deployment({self.name!r})"

    def predict(self, data: object = None, inputs: object = None, **options: object) -> Record:
        """`data` is a whole request, and `inputs` is a list or a table of instances. The reply has `predictions`."""
        if inputs is None and hasattr(data, "columns"):
            inputs = data
        if inputs is not None:
            is_table = hasattr(inputs, "columns")
            data = {"instances": conversions.to_rows(inputs) if is_table else inputs}
        words = ["deployment", "predict", self.name, "--client-session", *flags(options)]
        try:
            return dict(self._program.ask(*words, request=to_json(data)))
        except HopsError as error:
            raise error.naming(DEPLOYMENT_ARGUMENTS) from None

    def get_state(self) -> Record:
        return dict(self._run("status", {}))

    def get_logs(self, **options: object) -> list[str]:
        return list(self._run("logs", options))

    def update(self, **options: object) -> None:
        """Rolls out new settings, another `version`, or the version that has the deployment's alias now."""
        self._run("update", options)

    def start(self, **options: object) -> None:
        self._run("start", options)

    def stop(self) -> None:
        self._run("stop", {})

    def delete(self) -> None:
        self._run("delete", {})

    def _run(self, verb: str, options: Mapping[str, object]) -> Any:
        return self._program.run("deployment", verb, self.name, *flags(options), arguments=DEPLOYMENT_ARGUMENTS)


class ModelServing:
    def __init__(self, program: Program) -> None:
        self._program = program

    def create_deployment(self, model: str, **options: object) -> Deployment:
        """Serves `NAME` or `NAME@ALIAS`. `options` are flags of `hops deployment create`."""
        info = self._program.run("deployment", "create", model, *flags(options), arguments=DEPLOYMENT_ARGUMENTS)
        return Deployment(self._program, info["name"])

    def get_deployment(self, name: str) -> Deployment:
        return Deployment(self._program, self._program.run("deployment", "info", name)["name"])

    def get_deployments(self) -> list[Deployment]:
        return [Deployment(self._program, info["name"]) for info in self._program.run("deployment", "list")]
