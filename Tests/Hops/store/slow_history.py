# SPDX-License-Identifier: Apache-2.0
"""The random series of test_history.py, with more seeds and more steps."""

from store import test_history


class ManySeeds(test_history.History):
    seeds = range(2, 5)


class LongHistory(test_history.History):
    seeds = (12,)
    steps = 40
