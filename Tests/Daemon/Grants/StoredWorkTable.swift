// SPDX-License-Identifier: Apache-2.0

/// Says for every kind of record and every command whether it stores work. `StoredWorkTests` compares it with the sources.
enum StoredWorkTable {
    enum Verdict {
        /// It stores these kinds of work. Each needs a `StoredWorkCase`.
        case work([String])
        /// Only a later request runs it, within the limits of its author. Names the file with the test for that.
        case limited(test: String)
        /// Why it gives no caller a permission later.
        case inert(String)
    }

    private static let adminOnly = Verdict.inert("only a caller with access to all nodes can write it")
    private static let report = Verdict.inert("the cluster writes it to record what has happened")
    private static let data = Verdict.inert("it is data that nothing runs")
    private static let removal = Verdict.inert("it only stops or removes something, after the request's guards")
    private static let admitted = Verdict.inert("it acts on a workload that has passed the guards, and changes no spec")

    /// By the first argument of `RecordType`, as the source spells it. Names are separated by spaces.
    static let records: [(names: String, verdict: Verdict)] = [
        ("app_source", .work(["source"])),
        ("secret_source", .work(["link"])),
        ("helm_release helm_revision", .work(["helm"])),
        ("database", .work(["database"])),
        ("resource_app", .work(["ownership"])),
        ("fleet fleet_command", .work(["fleet"])),
        ("FeatureRecord.resourceKind", .inert("only a caller with access to all nodes can write a Database resource")),
        ("app_source_env app_source_preview_env", .inert("it is part of its source")),
        ("FeatureRecord.standbyKind", .inert("it runs no command, and the copy stays a protected part of its volume")),
        ("volume_pause", .inert("it starts only services that its caller was allowed to stop and start")),
        ("grant secret_source_grant", .inert("it is the grant itself")),
        (
            "TokenSession.sources.kind oidc_source admission_policy image_scanner discovery hub "
                + "HubSettings.record.kind resource_definition resource_schema",
            adminOnly
        ),
        ("cluster_backup cluster_backup_exclusion cluster_backup_status cluster_backup_target", adminOnly),
        ("cluster_backup_included_path", adminOnly),
        ("cluster_backup_excluded_path cluster_restore cluster_restore_part recovery_confirmation", adminOnly),
        (
            "APITokenRow.rotationKind oidc_session oidc_used ui_login",
            .inert("it authenticates a caller, and runs nothing")
        ),
        (
            "audit_target container-exit declaration_failure discovery_node event helm_kept image_findings image_scan "
                + "model_license model_status model_traits node_addresses node_images resize_failures resource_change "
                + "resource_large_change resource_ownership service_roles volume_origin weights_use",
            report
        ),
        ("auto_update volume_backup_test volume_snapshot_failure", report),
        ("docker-network docker-volume app_secret_marks release_origin", data),
        ("app_project", .limited(test: "Tests/Operations/apps/test_upload.py")),
        ("template_source template_part", .limited(test: "Tests/Operations/apps/slow_templates.py")),
    ]

    /// By the name of the case of `Change`.
    static let commands: [(names: String, verdict: Verdict)] = [
        ("putApp rollBackApp", .work(["hook", "schedule", "autoscale", "backup", "update"])),
        ("putCron", .work(["schedule"])),
        ("putAutoscaler", .work(["autoscale"])),
        ("putVolumeBackup", .work(["backup"])),
        ("changeRecords", .inert("see `records`")),
        ("importState", .inert("the work that it imports comes with its grants")),
        ("renameApp renameVolume", .inert("the state machine copies the grants to the new name")),
        ("putJob", .limited(test: "Tests/Daemon/Grants/JobAuthorTests.swift")),
        ("putWeights", .inert("it runs once, with a spec that its request has checked")),
        ("guideRollout setCron changeServiceSize beginVolumeMove", .inert("it needs the permissions of its workload")),
        (
            "scaleService restartApp startApp changeService pauseTasks moveTasks startJob fireCron assignTasks "
                + "reloadTasks endRollout passReleaseCommand switchTraffic stepVolumeMove changeWeights restoreVolume",
            admitted
        ),
        (
            "deleteApp removeApp stopApp stopTasks removeTasks deleteVolume removeVolume deleteConfig deleteSecret "
                + "endJob removeJob deleteCron removeWebRoute removeNetworkPolicy removeExternalService "
                + "removeRegistryLogin",
            removal
        ),
        ("stageFile putConfig putSecret putVolume putRegistryLogin answerAlert", data),
        ("putBackupPlace", .inert("it runs nothing, and `TargetChoice` limits who inherits its endpoint")),
        (
            "putWebRoute putNetworkPolicy setNetworkDefault changeEgress changeTenantPolicy putExternalService",
            .inert("it directs the traffic of the caller's namespace, and runs nothing")
        ),
        (
            "initializeCluster putNode putAuthority putJoinToken removeJoinToken admitNode removeNode setNode "
                + "rotateJoinToken changeCertificates changeAuthority putAPIToken removeAPIToken setCluster giveMember "
                + "succeedCluster raiseLevel setNetwork switchAlertRule putNotifyTarget removeNotifyTarget setACME "
                + "setWebFronts setDomain putQuota removeQuota putLogTarget removeLogTarget",
            adminOnly
        ),
        (
            "recordTasks recordVolumeBackup putVolumeProof recordOldCopy compareState setLiveness recordActs "
                + "changeAlerts putWebCertificate recordScalingFault recordDevices recordNodeKey recordVolumeData "
                + "recordNodeEvent correctTime",
            report
        ),
    ]
}
