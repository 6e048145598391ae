// SPDX-License-Identifier: Apache-2.0

/// Secrets, and those versions of configs that containers were given as files.
enum FileTables {
    static let statements = """
        CREATE TABLE secret_versions (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            version INTEGER NOT NULL,
            sealed_data TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name, version)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE config_versions (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            version INTEGER NOT NULL,
            data TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name, version)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("secret_versions", "namespace, name, version"), ("config_versions", "namespace, name, version"),
    ]
}
