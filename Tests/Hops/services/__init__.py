# SPDX-License-Identifier: Apache-2.0
"""Internal mode: the verbs for the services of a cluster."""
