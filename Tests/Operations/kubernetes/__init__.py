# SPDX-License-Identifier: Apache-2.0
"""Helm charts and custom resources."""
