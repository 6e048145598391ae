# SPDX-License-Identifier: Apache-2.0
"""Docker's API, with its clients and tools."""
