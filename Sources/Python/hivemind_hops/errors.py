# SPDX-License-Identifier: Apache-2.0
"""The errors and warnings of the store."""

import sys
import warnings
from collections.abc import Iterable
from types import FrameType


class HopsError(Exception):
    """`code` is that of the HTTP API, such as `invalid`, `notFound`, `conflict`, `denied` or `unreachable`."""

    def __init__(self, code: str, message: str, hint: str | None = None) -> None:
        super().__init__(code, message, hint)
        self.code: str = code
        self.message: str = message
        self.hint: str | None = hint

    def __str__(self) -> str:
        return f"{self.message}\nhint: {self.hint}" if self.hint else self.message


class HopsWarning(UserWarning):
    """A warning of the store, such as a check that failed without rejecting the insert."""


def warn(messages: Iterable[str]) -> None:
    for message in messages:
        # The warning points at the user's line, however deep the call is.
        frame: FrameType | None = sys._getframe()
        level = 1
        while frame and frame.f_globals.get("__package__") == __package__:
            frame, level = frame.f_back, level + 1
        warnings.warn(message, HopsWarning, stacklevel=level)
