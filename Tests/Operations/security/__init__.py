# SPDX-License-Identifier: Apache-2.0
"""Single sign-on, rotation, image scans and compliance."""
