# SPDX-License-Identifier: Apache-2.0
"""The errors and warnings of the store."""

import re
import sys
import warnings
from collections.abc import Iterable, Mapping
from types import FrameType

# The store's messages name the flags of `hops`. These are the arguments that take their place.
ARGUMENTS = {
    "api-key": "api_key_value",
    "engine": "engine",
    "entities": "spine",
    "entry": "entry",
    "erase": "erase=True",
    "event-time": "event_time",
    "feature-view": "feature_view",
    "features": "features",
    "labels": "labels",
    "n": "limit",
    "online": "online_enabled=True",
    "online-only": "online_only=True",
    "partial-key": "partial_key=True",
    "primary-key": "primary_key",
    "request": "request_values",
    "split": "split",
    "td-version": "training_dataset_version",
    "time-column": "time_column",
    "version": "version",
    "where": "where",
}
INPUT_FLAGS = "time-unit truncate-times ignore-unknown-columns delimiter decimal date-format encoding null".split()
INPUT_FLAGS += ["ignore-unknown-rows", "missing-as-null", "keep-totals"]
DEPLOYMENT_ARGUMENTS = {
    flag: flag.replace("-", "_")
    for flag in "env image instances key-file name package port python resources script timeout transformer version".split()
}


class HopsError(Exception):
    """`code` is that of the HTTP API, such as `invalid`, `notFound`, `conflict`, `denied` or `unreachable`."""

    def __init__(self, code: str, message: str, hint: str | None = None) -> None:
        super().__init__(code, message, hint)
        self.code: str = code
        self.message: str = message
        self.hint: str | None = hint

    def __str__(self) -> str:
        return f"{self.message}\nhint: {self.hint}" if self.hint else self.message

    def naming(self, arguments: Mapping[str, str]) -> "HopsError":
        return HopsError(
            self.code, with_arguments(self.message, arguments), with_arguments(self.hint or "", arguments) or None
        )


class HopsWarning(UserWarning):
    """A warning of the store, such as a check that failed without rejecting the insert."""


def store_arguments(path: str) -> dict[str, str]:
    """The arguments of the method that sends a request to `path`, by their flags."""
    options = "write_options" if path.startswith("/v1/groups") else "read_options"
    arguments = {flag: f'{options}["{flag.replace("-", "_")}{"s" * (flag == "null")}"]' for flag in INPUT_FLAGS}
    return ARGUMENTS | arguments | ({"td-version": "init_serving()"} if path.startswith("/v1/views") else {})


def with_arguments(text: str, arguments: Mapping[str, str]) -> str:
    """Replaces flags, except between backticks, which hold whole commands and the user's values."""
    # The prefix of a join is an argument of its own.
    text = re.sub(r'--join "[^"]* (\w+)"', r'`prefix="\1"`', text)

    def argument(match: re.Match[str]) -> str:
        if not (name := arguments.get(match[1])):
            return match[0]
        return (
            f"`{name[:-1]}{match[2] or ''})`"
            if name.endswith("()")
            else f"`{name}{'=' + match[2] if match[2] else ''}`"
        )

    return re.sub(r"`[^`]*`|(?<!\S)--([a-z-]+)(?: ([0-9]+)\b)?", argument, text)


def warn(messages: Iterable[str]) -> None:
    for message in messages:
        # The warning points at the user's line, however deep the call is.
        frame: FrameType | None = sys._getframe()
        level = 1
        while frame and frame.f_globals.get("__package__") == __package__:
            frame, level = frame.f_back, level + 1
        warnings.warn(message, HopsWarning, stacklevel=level)
