// SPDX-License-Identifier: Apache-2.0

/// A table whose rows an import copies. The state machine accepts no other table and no other column.
///
/// `ImportTests` fails for a table or column that is missing here. Feature records are also chosen by their kind.
struct ImportTable: Sendable {
    /// Which rows come along when apps are copied into another namespace.
    enum Copy: Sendable {
        case none
        /// Those whose column names one of the apps, or one of their volumes, secrets, configs or models.
        case app(String), volume(String), secret, config, model, cron
        case records
    }

    let name: String
    var columns: [String]
    /// The columns with an index of the old log. They get one of the new log.
    let indexes: Set<String>
    /// The columns that are encrypted with the cluster key.
    let sealed: Set<String>
    let copy: Copy
    /// Whether an old row replaces one that the new cluster has. Otherwise the new cluster's row stays.
    let replaces: Bool

    /// - Parameter columns: separated by spaces. `@` marks a log index, and `*` an encrypted value.
    private init(_ name: String, _ columns: String, copy: Copy = .none, replaces: Bool = false) {
        let words: [Substring] = columns.split(separator: " ")
        self.name = name
        self.columns = words.map { String($0.drop { $0 == "@" || $0 == "*" }) }
        indexes = Set(words.filter { $0.first == "@" }.map { String($0.dropFirst()) })
        sealed = Set(words.filter { $0.first == "*" }.map { String($0.dropFirst()) })
        self.copy = copy
        self.replaces = replaces
    }

    private static let reason: String = "reason_code reason_message reason_hint reason_actions"
    private static let port: String = "protocol host_port namespace app service container_port"
    private static let backup: String = "namespace volume rule zone_rule next_at running_since last_at reason files"
    private static let policy: String = "namespace name spec @version created_at"

    static let all: [ImportTable] = apps + files + volumes + network + cluster

    static let byName: [String: ImportTable] = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })

    /// The tables that a copy leaves out and a deleted app gets back, each with the column that names its owner.
    static let ofUndeletedApps: [String: Copy] = [
        "published_ports": .app("app"), "host_ports": .app("app"), "web_routes": .app("app"),
        "declared_routes": .app("app"), "volume_backups": .volume("volume"), "backup_places": .volume("volume"),
        "further_volume_backups": .volume("volume"), "crons": .cron,
    ]

    private static let apps: [ImportTable] = [
        Self("apps", "namespace name release deleting @version created_at updated_at", copy: .app("name")),
        Self(
            "services",
            "namespace app name image image_digest replicas generation vip endpoint_mode removed @version",
            copy: .app("app")),
        Self("specs", "namespace app service generation spec", copy: .app("app")),
        Self("releases", "namespace app release services created_at", copy: .app("app")),
        Self(
            "rollouts",
            "id namespace app release previous_release state rolling_back \(reason) failed_task progress_deadline_ms "
                + "progress_at started_at ended_at @sequence reason_cause reason_subject", copy: .app("app")),
        Self("release_notes", "namespace app release rollback_to given_up", copy: .app("app")),
        Self("release_authors", "namespace app release author", copy: .app("app")),
        Self("release_commands", "namespace app service since", copy: .app("app")),
        Self("stopped_apps", "namespace app since", copy: .app("app")),
        Self("autoscalers", "namespace app service rule", copy: .app("app")),
        Self("service_sizes", "namespace app service rule deployed resized resized_at obstacle", copy: .app("app")),
        Self("former_names", "namespace app name since resolves"),
        Self(
            "crons",
            "namespace name schedule zone zone_rule overlap window_ms spec paused next_at last_at last_job created_at "
                + "@version"),
    ]

    private static let files: [ImportTable] = [
        Self("secret_versions", "namespace name @version *sealed_data created_at", copy: .secret),
        Self("configs", "namespace name data @version updated_at sensitive", copy: .config),
        Self("config_versions", "namespace name @version data created_at", copy: .config),
        Self("app_files", "namespace app kind name", copy: .app("app")),
    ]

    private static let volumes: [ImportTable] = [
        Self("volumes", "namespace name driver node deleting @version created_at", copy: .volume("name")),
        // A row makes its volume lost, with that ID. Volumes without one start empty.
        Self("volume_data", "namespace volume id disk fault fresh", copy: .volume("volume")),
        Self("volume_users", "namespace volume app", copy: .app("app")),
        Self("former_volumes", "namespace name volume since done"),
        Self("volume_backups", backup),
        Self("further_volume_backups", "\(backup) place"),
        Self("backup_places", "namespace volume place bucket files used_at"),
        Self("volume_proofs", "namespace volume proof"),
        Self("weights", "namespace name model endpoint revision commit_id files @version created_at", copy: .model),
        Self("weights_volumes", "namespace volume weights place phase \(reason) changed_at", copy: .volume("volume")),
    ]

    private static let network: [ImportTable] = [
        Self("published_ports", port),
        Self("host_ports", port),
        Self("web_routes", "domain path namespace app spec @version created_at kept_access"),
        Self("declared_routes", "namespace app domain path pending"),
        // Clients trust the old CA of local domains, and the public CA knows the old account.
        Self("web_certificates", "name source *sealed open ends_at fault faults tried_at", replaces: true),
        Self("web_certificate_times", "name starts_at retry_at", replaces: true),
        Self("web_certificate_renewals", "name *sealed_order renew_at check_at", replaces: true),
        Self("network_policies", policy),
        Self("egress_policies", policy),
        Self("closed_namespaces", "namespace @version"),
        Self("egress_closed_namespaces", "namespace @version"),
        Self("tenant_policies", "namespace name"),
        Self("external_services", "namespace name place @version created_at"),
    ]

    private static let cluster: [ImportTable] = [
        Self("settings", "name value"),
        Self("api_tokens", "id name hash role namespace created_at expires_at @version"),
        Self("api_token_limits", "token lacks"),
        Self("tenant_namespaces", "namespace"),
        Self("registry_logins", "registry username *sealed_secret @version"),
        Self("quotas", "namespace cpu_millis memory_bytes apps tasks volumes @version created_at"),
        Self("quota_limits", "namespace kind maximum"),
        Self("notify_targets", "name kind host *sealed_url created_at"),
        Self("notify_jobs", "target alerts @log_index sub"),
        Self("alert_rules_off", "rule since"),
        Self("log_targets", "name kind host *sealed apps namespaces created_at traces"),
        Self("feature_records", "kind name @version updated_at *sealed value namespace owner format", copy: .records),
    ]

    /// The tables that stay behind, by the reason.
    static let leftOut: Set<String> = Set(
        [
            // The new cluster keeps its own identity, nodes and CA.
            // Released wording: the names of tables.
            "meta nodes removed_nodes authorities certificates join_tokens node_devices node_platforms node_keys",
            // These belong to tasks or to the disks of old nodes.
            "tasks addresses task_health task_incidents task_replicas task_reloads task_devices paused_tasks",
            "old_volume_copies autoscaler_faults host_path_homes task_files",
            // Work in progress must not run a second time.
            "jobs job_waits job_exits rollout_guides quiet_generations volume_moves volume_restores staged_files",
            "hub_tokens imports import_parts import_holds",
            // Histories are ordered by the old log, and alerts are found again.
            "requests events timeline audit_records object_edits alerts notify_alerts",
            // Every app arrives stopped. The caller stops these services again when it starts their app.
            "stopped_services",
        ].flatMap { (names: String) -> [String] in names.split(separator: " ").map(String.init) })
}
