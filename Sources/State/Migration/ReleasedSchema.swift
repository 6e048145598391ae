// SPDX-License-Identifier: Apache-2.0

/// The SQL of the released feature levels. It never changes: a new state runs the same steps as an old one, so that both
/// have the same tables.
enum ReleasedSchema {
    /// The schema changes of one feature level.
    struct Step: Sendable {
        let level: Int
        let statements: String
        /// The new tables with their primary keys, in the order of the digest.
        let tables: [(name: String, key: String)]
    }

    static let steps: [Step] = [
        Step(level: 4, statements: first, tables: firstTables),
        Step(
            level: 5,
            // What people set for the whole cluster. What is not there is as it always was.
            statements: """
                -- A missing setting has its default.
                CREATE TABLE settings (
                    name TEXT PRIMARY KEY,
                    value TEXT NOT NULL
                ) STRICT, WITHOUT ROWID;

                -- `state` is starting, healthy, unhealthy or none.
                CREATE TABLE task_health (
                    task TEXT PRIMARY KEY,
                    state TEXT NOT NULL,
                    since INTEGER NOT NULL
                ) STRICT, WITHOUT ROWID;

                -- The last five container failures of each task.
                CREATE TABLE task_incidents (
                    task TEXT NOT NULL,
                    at INTEGER NOT NULL,
                    exit_code INTEGER,
                    reason_code TEXT NOT NULL,
                    reason_message TEXT NOT NULL,
                    reason_hint TEXT,
                    PRIMARY KEY (task, at)
                ) STRICT, WITHOUT ROWID;

                CREATE TABLE task_replicas (
                    task TEXT PRIMARY KEY,
                    replica INTEGER NOT NULL
                ) STRICT, WITHOUT ROWID;
                -- Old and new ones of a release that is under way have the same numbers.
                INSERT INTO task_replicas SELECT id, row_number() OVER (
                    PARTITION BY namespace, app, service, generation ORDER BY goal = 'stop', sequence, id)
                FROM tasks;

                -- `registry` starts with `NAMESPACE//` for a namespace's login.
                CREATE TABLE registry_logins (
                    registry TEXT PRIMARY KEY,
                    username TEXT NOT NULL,
                    sealed_secret TEXT NOT NULL,
                    version INTEGER NOT NULL
                ) STRICT, WITHOUT ROWID;

                CREATE TABLE stopped_apps (
                    namespace TEXT NOT NULL,
                    app TEXT NOT NULL,
                    since INTEGER NOT NULL,
                    PRIMARY KEY (namespace, app)
                ) STRICT, WITHOUT ROWID;

                -- `rollback_to` is the release that this one restored. After a rollback, `given_up` has the services
                -- that it tried to deploy.
                CREATE TABLE release_notes (
                    namespace TEXT NOT NULL,
                    app TEXT NOT NULL,
                    release INTEGER NOT NULL,
                    rollback_to INTEGER,
                    given_up TEXT,
                    PRIMARY KEY (namespace, app, release)
                ) STRICT, WITHOUT ROWID;
                """ + FileTables.statements + level5Features.map(\.statements).joined(),
            tables: [
                ("settings", "name"), ("task_health", "task"), ("task_incidents", "task, at"),
                ("task_replicas", "task"), ("registry_logins", "registry"),
                ("stopped_apps", "namespace, app"), ("release_notes", "namespace, app, release"),
            ] + FileTables.tables + level5Features.flatMap(\.tables)),
        Step(
            level: 6, statements: level6Features.map(\.statements).joined() + presentTenants,
            tables: level6Features.flatMap(\.tables)),
        Step(
            level: 7, statements: causeColumns + level7Features.map(\.statements).joined(),
            tables: level7Features.flatMap(\.tables)),
        Step(level: 8, statements: "ALTER TABLE audit_records ADD COLUMN address TEXT;", tables: []),
    ]

    private static let presentTenants: String = "INSERT OR IGNORE INTO tenant_namespaces \(TenantTable.ofTokens);"

    private static let causeColumns: String = ["tasks", "task_incidents", "rollouts"].map {
        "ALTER TABLE \($0) ADD COLUMN reason_cause TEXT; ALTER TABLE \($0) ADD COLUMN reason_subject TEXT;"
    }.joined()

    private static let level7Features: [(statements: String, tables: [(name: String, key: String)])] = [
        (DeclaredRouteTable.statements, DeclaredRouteTable.tables),
        (VolumeDataTable.statements, VolumeDataTable.tables),
        (ImportTables.statements, ImportTables.tables),
        (ObjectEditTable.statements, ObjectEditTable.tables),
        ("CREATE INDEX IF NOT EXISTS job_waits_by_job ON job_waits (namespace, job, other, needs_success);", []),
    ]

    private static let level6Features: [(statements: String, tables: [(name: String, key: String)])] = [
        (VolumeRestoreTables.statements, VolumeRestoreTables.tables),
        (AuditTable.statements, AuditTable.tables),
        (QuotaLimitTable.statements, QuotaLimitTable.tables),
        (TenantTable.statements, TenantTable.tables),
        (TenantPolicyTable.statements, TenantPolicyTable.tables),
        (WebRenewalTable.statements, WebRenewalTable.tables),
        (AppFileTables.statements, AppFileTables.tables),
        (FeatureRecordTable.statements, FeatureRecordTable.tables),
        (ServiceSizeTable.statements, ServiceSizeTable.tables),
    ]

    private static let level5Features: [(statements: String, tables: [(name: String, key: String)])] = [
        (JobTables.statements, JobTables.tables), (AlertTables.statements, AlertTables.tables),
        (WebTables.statements, WebTables.tables), (AutoscalerTable.statements, AutoscalerTable.tables),
        (PolicyTables.statements, PolicyTables.tables), (VolumeTables.statements, VolumeTables.tables),
        (PauseTable.statements, PauseTable.tables), (StoppedServices.statements, StoppedServices.tables),
        (ReloadTable.statements, ReloadTable.tables),
        (RolloutGuideTable.statements, RolloutGuideTable.tables), (QuotaTable.statements, QuotaTable.tables),
        (FormerNameTable.statements, FormerNameTable.tables), (DeviceTables.statements, DeviceTables.tables),
        (ReleaseStepTables.statements, ReleaseStepTables.tables),
        (LogTargetTable.statements, LogTargetTable.tables), (WeightsTables.statements, WeightsTables.tables),
        (BackupPlaceTables.statements, BackupPlaceTables.tables),
        (FormerVolumeTable.statements, FormerVolumeTable.tables), (WebTimesTable.statements, WebTimesTable.tables),
        (ReleaseAuthorTable.statements, ReleaseAuthorTable.tables),
        (TokenLimitTable.statements, TokenLimitTable.tables), (EgressTables.statements, EgressTables.tables),
        (ExternalServiceTable.statements, ExternalServiceTable.tables),
        (NodeKeyTable.statements, NodeKeyTable.tables),
        (AutoscalerFaultTable.statements, AutoscalerFaultTable.tables),
    ]

    private static let first = """
        -- One row. `schema_version` is the feature level, and `previous_cluster_id` the cluster that this one was
        -- recovered or restored from. Events are deleted up to the index `events_compacted`.
        CREATE TABLE meta (
            id INTEGER PRIMARY KEY CHECK (id = 1),
            schema_version INTEGER NOT NULL,
            cluster_id TEXT NOT NULL,
            previous_cluster_id TEXT NOT NULL,
            succeeded_at INTEGER NOT NULL,
            container_range TEXT NOT NULL,
            virtual_range TEXT NOT NULL,
            applied_index INTEGER NOT NULL,
            applied_term INTEGER NOT NULL,
            log_time INTEGER NOT NULL,
            configuration_index INTEGER NOT NULL,
            membership BLOB NOT NULL,
            events_compacted INTEGER NOT NULL,
            down_after_ms INTEGER NOT NULL
        ) STRICT;

        -- `member` is the Raft member ID, `pin` the requested role, and `version` the daemon's. `address` is for
        -- overlay traffic. `liveness` is ready, suspect or down.
        CREATE TABLE nodes (
            id TEXT PRIMARY KEY,
            name TEXT NOT NULL UNIQUE,
            member INTEGER NOT NULL UNIQUE,
            address TEXT NOT NULL,
            peer_address TEXT NOT NULL,
            api_address TEXT NOT NULL,
            subnet TEXT NOT NULL UNIQUE,
            role TEXT NOT NULL,
            pin TEXT NOT NULL,
            availability TEXT NOT NULL,
            liveness TEXT NOT NULL,
            labels TEXT NOT NULL,
            taints TEXT NOT NULL,
            cpu_millis INTEGER NOT NULL,
            memory_bytes INTEGER NOT NULL,
            version TEXT NOT NULL,
            joined_at INTEGER NOT NULL,
            changed_index INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        -- Their IDs are never reused. A subnet is reused only if no other is free.
        CREATE TABLE removed_nodes (
            member INTEGER PRIMARY KEY,
            id TEXT NOT NULL UNIQUE,
            name TEXT NOT NULL,
            subnet TEXT NOT NULL,
            removed_at INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        -- CAs for node certificates. `phase` is coming, issuing, going or gone.
        CREATE TABLE authorities (
            id TEXT PRIMARY KEY,
            certificate TEXT NOT NULL,
            sealed_key TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            phase TEXT NOT NULL
        ) STRICT, WITHOUT ROWID;

        -- The node must renew while `serial` equals `renew_serial`.
        CREATE TABLE certificates (
            node TEXT PRIMARY KEY,
            serial TEXT NOT NULL,
            authority TEXT NOT NULL,
            not_before INTEGER NOT NULL,
            not_after INTEGER NOT NULL,
            trusted TEXT NOT NULL,
            renew_serial TEXT,
            recorded_at INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE join_tokens (
            id TEXT PRIMARY KEY,
            hash TEXT NOT NULL,
            role TEXT NOT NULL,
            uses_left INTEGER,
            created_at INTEGER NOT NULL,
            expires_at INTEGER NOT NULL,
            version INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        -- `hash` is SHA-256. `namespace` is NULL for all.
        CREATE TABLE api_tokens (
            id TEXT PRIMARY KEY,
            name TEXT NOT NULL,
            hash TEXT NOT NULL,
            role TEXT NOT NULL,
            namespace TEXT,
            created_at INTEGER NOT NULL,
            expires_at INTEGER NOT NULL,
            version INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE apps (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            release INTEGER NOT NULL,
            deleting INTEGER NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            updated_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;

        -- `replicas` is the desired number. A `removed` service stays until its last task ends.
        CREATE TABLE services (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            name TEXT NOT NULL,
            image TEXT NOT NULL,
            image_digest TEXT NOT NULL,
            replicas INTEGER NOT NULL,
            generation INTEGER NOT NULL,
            vip TEXT,
            endpoint_mode TEXT NOT NULL,
            removed INTEGER NOT NULL,
            version INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, name)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE specs (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            generation INTEGER NOT NULL,
            spec TEXT NOT NULL,
            PRIMARY KEY (namespace, app, service, generation)
        ) STRICT, WITHOUT ROWID;

        -- The last 10 of each app, and its last good one.
        CREATE TABLE releases (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            release INTEGER NOT NULL,
            services TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, release)
        ) STRICT, WITHOUT ROWID;

        -- `state` is running, succeeded, failed, rolled_back or superseded.
        CREATE TABLE rollouts (
            id TEXT PRIMARY KEY,
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            release INTEGER NOT NULL,
            previous_release INTEGER,
            state TEXT NOT NULL,
            rolling_back INTEGER NOT NULL,
            reason_code TEXT,
            reason_message TEXT,
            reason_hint TEXT,
            failed_task TEXT,
            progress_deadline_ms INTEGER NOT NULL,
            progress_at INTEGER NOT NULL,
            started_at INTEGER NOT NULL,
            ended_at INTEGER,
            sequence INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX rollouts_by_app ON rollouts (namespace, app, sequence);

        -- Ports on every node.
        CREATE TABLE published_ports (
            protocol TEXT NOT NULL,
            host_port INTEGER NOT NULL,
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            container_port INTEGER NOT NULL,
            PRIMARY KEY (protocol, host_port)
        ) STRICT, WITHOUT ROWID;

        -- Ports of the mode `host`.
        CREATE TABLE host_ports (
            protocol TEXT NOT NULL,
            host_port INTEGER NOT NULL,
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            container_port INTEGER NOT NULL,
            PRIMARY KEY (protocol, host_port, namespace, app, service)
        ) STRICT, WITHOUT ROWID;

        -- `goal` is run or stop. `state` is pending, preparing, starting, running, stopping, stopped or failed. A
        -- `ready` task gets traffic. A `moving` one stops once its replacement runs.
        CREATE TABLE tasks (
            id TEXT PRIMARY KEY,
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            generation INTEGER NOT NULL,
            release INTEGER NOT NULL,
            node TEXT NOT NULL,
            goal TEXT NOT NULL,
            state TEXT NOT NULL,
            ready INTEGER NOT NULL,
            address TEXT NOT NULL,
            container_id TEXT,
            pid INTEGER,
            restarts INTEGER NOT NULL,
            exit_code INTEGER,
            reason_code TEXT,
            reason_message TEXT,
            reason_hint TEXT,
            image TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            started_at INTEGER,
            ended_at INTEGER,
            sequence INTEGER NOT NULL,
            version INTEGER NOT NULL,
            moving INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX tasks_by_service ON tasks (namespace, app, service, sequence);
        CREATE INDEX tasks_by_node ON tasks (node, id);
        CREATE INDEX tasks_moving ON tasks (sequence, id) WHERE moving = 1;

        -- `kind` is task or vip.
        CREATE TABLE addresses (
            address TEXT PRIMARY KEY,
            kind TEXT NOT NULL,
            owner TEXT,
            released_at INTEGER
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX addresses_by_owner ON addresses (owner);

        CREATE TABLE volumes (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            driver TEXT NOT NULL,
            node TEXT,
            deleting INTEGER NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE volume_users (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            app TEXT NOT NULL,
            PRIMARY KEY (namespace, volume, app)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE configs (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            data TEXT NOT NULL,
            version INTEGER NOT NULL,
            updated_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;

        -- Results for idempotent retries.
        CREATE TABLE requests (
            applied_index INTEGER PRIMARY KEY,
            id TEXT NOT NULL UNIQUE,
            result TEXT NOT NULL,
            at INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        -- `name` is `app/service` for a service, and the ID for a task.
        CREATE TABLE events (
            log_index INTEGER NOT NULL,
            sub INTEGER NOT NULL,
            kind TEXT NOT NULL,
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            change TEXT NOT NULL,
            version INTEGER NOT NULL,
            PRIMARY KEY (log_index, sub)
        ) STRICT, WITHOUT ROWID;
        """

    private static let firstTables: [(name: String, key: String)] = [
        ("meta", "id"), ("nodes", "id"), ("removed_nodes", "member"), ("authorities", "id"), ("certificates", "node"),
        ("join_tokens", "id"), ("api_tokens", "id"),
        ("apps", "namespace, name"), ("services", "namespace, app, name"),
        ("specs", "namespace, app, service, generation"), ("releases", "namespace, app, release"), ("rollouts", "id"),
        ("published_ports", "protocol, host_port"), ("host_ports", "protocol, host_port, namespace, app, service"),
        ("tasks", "id"), ("addresses", "address"),
        ("volumes", "namespace, name"), ("volume_users", "namespace, volume, app"), ("configs", "namespace, name"),
        ("requests", "applied_index"), ("events", "log_index, sub"),
    ]
}
