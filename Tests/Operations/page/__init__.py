# SPDX-License-Identifier: Apache-2.0
"""The web UI in Chromium."""
