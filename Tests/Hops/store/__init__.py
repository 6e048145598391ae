# SPDX-License-Identifier: Apache-2.0
"""Feature groups, their input and history, and the program itself."""
