# SPDX-License-Identifier: Apache-2.0
"""The server, its web UI, models and deployments."""
