# SPDX-License-Identifier: Apache-2.0
"""The link to a hub, and the API for agents."""
