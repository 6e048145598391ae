# SPDX-License-Identifier: Apache-2.0
"""The parts of `scripts/check`. None of them needs a build."""
