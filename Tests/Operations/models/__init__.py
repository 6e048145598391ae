# SPDX-License-Identifier: Apache-2.0
"""The model manager, its web UI and GraphQL."""
