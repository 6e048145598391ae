# SPDX-License-Identifier: Apache-2.0
"""Hivemind on the kernel that users have, in an emulator."""
