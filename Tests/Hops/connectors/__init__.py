# SPDX-License-Identifier: Apache-2.0
"""External data sources and online stores."""
