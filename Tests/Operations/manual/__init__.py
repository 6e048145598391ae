# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of the manual, and compares their output with the pages."""
