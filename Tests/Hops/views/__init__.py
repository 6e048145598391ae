# SPDX-License-Identifier: Apache-2.0
"""Feature views, joins, transformations, training data and the tutorial."""
