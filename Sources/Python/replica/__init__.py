# SPDX-License-Identifier: Apache-2.0
"""Runs one replica of a database: PostgreSQL from the service's image, with Patroni and pgBackRest from the tools image."""
