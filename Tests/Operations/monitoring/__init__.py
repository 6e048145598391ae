# SPDX-License-Identifier: Apache-2.0
"""Traces, profiles and automatic sizing."""
