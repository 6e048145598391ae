# SPDX-License-Identifier: Apache-2.0
"""Set-up, discovery, address changes and upgrades of nodes."""
