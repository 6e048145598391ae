# SPDX-License-Identifier: Apache-2.0
"""Spark as an engine and as a service."""
