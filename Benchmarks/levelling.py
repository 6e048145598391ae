# SPDX-License-Identifier: Apache-2.0
"""Decides whether a series of evenly spaced readings has levelled off."""

import statistics
from collections.abc import Sequence
from dataclasses import dataclass

READINGS_MIN = 6
# A rise that is slowing down may be this share of the value.
SHARE = 0.03


@dataclass(frozen=True)
class Trend:
    """The medians of the three thirds of a series. The first third is the warm-up."""

    first: float
    middle: float
    last: float
    is_level: bool


def trend(values: Sequence[float], noise: float) -> Trend:
    """A series is level if its rise from the middle to the last third is noise, or is small and half of the one before.

    Medians ignore the peaks of single operations. `noise` is the rise that chance alone can cause.
    """
    if len(values) < READINGS_MIN:
        raise ValueError(f"a trend needs {READINGS_MIN} readings, but there are {len(values)}")
    third = len(values) // 3
    first, middle, last = map(statistics.median, (values[:third], values[third:-third], values[-third:]))
    return Trend(first, middle, last, last - middle <= max(noise, min(SHARE * middle, (middle - first) / 2)))
