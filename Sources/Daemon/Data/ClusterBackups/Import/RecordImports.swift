// SPDX-License-Identifier: Apache-2.0

/// Says for every kind of feature record whether an import copies it. An unknown kind fails the import, and a test.
enum RecordImport: Sendable {
    /// It comes back in a whole import. A copy of an app does not get it.
    case whole
    /// The same, and a deleted app gets back those of itself, of its secrets and of its volumes.
    case app, secret, volumeSetting
    /// Like `whole`, unless it has a sealed part, which stands for work in progress.
    case wholeIfFinished
    /// A copy also gets the records of its apps' hooks and autoscaling commands.
    case grant
    /// A copy also gets the records of its volumes.
    case volume
    /// It arrives lost. A copy gets its databases with new IDs and without backups.
    case database
    /// Only its rule comes back, and not for a copy.
    case standby
    case leftOut

    /// Its version tells which objects are newer than it.
    static let helmReleaseKind: String = "helm_release"

    private static let list: [(kinds: String, rule: RecordImport)] = [
        ("app_source app_source_env app_source_preview_env app_project auto_update", .app),
        ("secret_source secret_source_grant", .secret),
        ("\(helmReleaseKind) helm_revision helm_kept", .whole),
        ("resource resource_definition resource_schema resource_app resource_ownership", .whole),
        (
            "admission_policy image_scanner image_scan image_findings discovery fleet docker-network docker-volume",
            .whole
        ),
        ("template_source template_part app_secret_marks release_origin", .whole),
        ("hub model_license model_traits weights_use", .whole),
        // Used tokens stay used.
        ("oidc_source oidc_used token_rotation", .whole),
        // The hub would otherwise have its commands run a second time.
        ("fleet_command", .wholeIfFinished),
        ("grant", .grant),
        ("volume_origin", .volume),
        ("cluster_backup_exclusion", .volumeSetting),
        ("cluster_backup_excluded_path cluster_backup_included_path", .whole),
        ("database", .database),
        ("volume_standby", .standby),
        // These belong to old nodes or tasks.
        (
            "discovery_node node_addresses node_images resize_failures container-exit service_roles model_status",
            .leftOut
        ),
        // These follow the old log. Users of single sign-on log in again.
        ("audit audit_target event horizon resource_change resource_large_change oidc_session", .leftOut),
        ("ui_login", .leftOut),
        // Its node is not in the new cluster, so the apps that it has stopped start there.
        ("volume_pause", .whole),
        // The new cluster has another recovery code.
        ("recovery_confirmation", .leftOut),
        // The new cluster finds these out for itself.
        ("declaration_failure volume_backup_test volume_snapshot_failure", .leftOut),
        // The restore writes the backup rule when it takes the target over.
        ("cluster_backup cluster_backup_status cluster_backup_target cluster_restore cluster_restore_part", .leftOut),
    ]

    static let byKind: [String: RecordImport] = Dictionary(
        uniqueKeysWithValues: list.flatMap { row in row.kinds.split(separator: " ").map { (String($0), row.rule) } })
}
