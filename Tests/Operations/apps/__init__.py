# SPDX-License-Identifier: Apache-2.0
"""Compose projects and deploys from git."""
