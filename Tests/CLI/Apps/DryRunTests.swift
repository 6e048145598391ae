// SPDX-License-Identifier: Apache-2.0
import APIClient
import ArgumentParser
import Expectations
import Model
import Testing

@testable import RootCommand

struct DryRunTests {
    /// They only read, or do what cannot be tried on the state.
    private static let without = """
        ClusterBackupExclude ClusterBackupInclude ClusterBackupExport ClusterRisks DatabaseExport DatabaseImport
        DatabaseShell HelmGet HelmHistory
        AdminAnswerNames AdminBackup AdminBundle AdminLogInspect AdminLogVerify AdminStopContainers AppBuild
        AdminProfile
        AuditExport ClusterDiscoverySet ComplianceReportCommand
        AppCheck AppConfig AppDiff AppExport AppHistory AppLogs AppPlan AppRun AppSchema AttachCommand
        AppRecommend
        AuthCanI AuthTokenCreate AuthWhoAmI BuildCommand ClusterInit ClusterJoin ClusterLeave ClusterSet
        ClusterSnapshotRestore ClusterSnapshotSave ClusterTokenCreate ClusterTokenRotate ClusterTransferLeader
        AuthLogout AuthOIDCSet AuthOIDCShow AuthTrustRemove AuthTrustSet
        CompletionCommand ConfigGet ContextAdd ContextExport ContextRemove ContextShow ContextUse CopyCommand
        CronHistory DaemonCommand DevClusterDown DevClusterUp DoctorCommand EventsCommand ExecCommand
        ImageHistory ImageImport ImageInspect ImageLogin ImagePull ImagePush ImageRemove ImageSave
        ImageSBOM ImageScannerSet
        ImageTag InspectCommand JobLogs JobResult JobWait KillCommand LogTargetAdd LogTargetTest LoginCommand
        LogsCommand MetricsCommand ModelCancel ModelInstall ModelRefresh ModelRemove ModelSearch
        ModelServeActivate ModelServeApply ModelServeCall ModelServeDeactivate ModelServeDelete ModelServeDiff
        ModelServeInit ModelServePromote ModelServeValidate ModelUsage ModelVerify NetworkDoctor
        NetworkExposure NetworkIPAMCheck NetworkRelease NotifyAdd NotifyTest PauseCommand PortCommand
        PortForwardCommand PsCommand QueryCommand RouteCheck RouteLogs RunCommand SecurityCertsRenew
        SecurityCertsRotateCA NetworkPolicyListCommand NetworkPolicyMatrixCommand ShellCommand StatsCommand
        StatusCommand SystemDiskUse SystemPrune TimelineCommand TopCommand UICommand UninstallCommand UnpauseCommand
        VersionCommand VolumeBackup VolumeClone VolumeImport VolumeListFiles VolumePrune VolumeRestore
        VolumePutFile VolumeDeleteFile
        WaitCommand WhyCommand ModelExport PluginInstall PluginRemove AuthTokenRotate ContextSet FleetConnect
        ResourceExplain ResourceGet ResourceWatchCommand
        FleetDisconnect NodeSetAddress SecretLink SecretRefresh TemplateSourceAdd TemplateSourceUpdate
        ImageOutdated RecoveryCodeConfirm RecoveryCodeShow
        """

    private static func would(_ change: String, _ kind: String, _ name: String) -> APIReply {
        .ok(DryRunView(changes: [DryRunView.Item(kind: kind, namespace: "default", name: name, change: change)]))
    }

    @Test func `every verb has the flag, or is known to have none`() {
        let without = Set(Self.without.split(whereSeparator: \.isWhitespace).map { String($0) })
        var left: [any ParsableCommand.Type] = [Hivemind.self]
        while let command = left.popLast() {
            let below = command.configuration.subcommands
            left += below
            let name = String(describing: command)
            guard below.isEmpty, !without.contains(name),
                !["List", "Info", "Status"].contains(where: { name.hasSuffix($0) })
            else { continue }
            #expect(
                Hivemind.helpMessage(for: command, columns: 100).contains("--dry-run"),
                "\(name): give it DryRunOption, or list it here")
        }
    }

    @Test func `each name is tried, and nothing is asked`() async {
        let daemon = FakeDaemon().on("PUT /v1/volumes/a?dry_run=true", Self.would("created", "volume", "a"))
            .on("PUT /v1/volumes/b?dry_run=true", Self.would("created", "volume", "b"))
            .on("DELETE /v1/secrets/a?dry_run=true", Self.would("deleted", "secret", "a"))
        let made = await hivemind("volume", "create", "a", "b", "--dry-run", daemon: daemon)
        #expect(made.status == 0 && made.out == "would create volume `a`\nwould create volume `b`\n", "\(made)")
        let partly = await hivemind("secret", "rm", "a", "b", "--dry-run", "-o", "name", daemon: daemon)
        #expect(partly.status == 6 && partly.out == "secret/a\n", "\(partly)")
    }

    @Test func `a short form heeds it, and waits for nothing`() async {
        let daemon = FakeDaemon().on("DELETE /v1/apps/web?dry_run=true", Self.would("deleted", "app", "web"))
        let result = await hivemind("rm", "web", "--dry-run", daemon: daemon)
        #expect(result.status == 0 && result.out == "would delete app `web`\n", "\(result)")
        expectEqual(daemon.log.filter { !$0.hasPrefix("GET") }, ["DELETE /v1/apps/web?dry_run=true"])
    }

    @Test func `a verb without it says so and sends nothing`() async {
        let daemon = FakeDaemon()
        let result = await hivemind("cluster", "leave", "--dry-run", daemon: daemon)
        #expect(
            result.status == 2 && result.err.contains("does not support --dry-run") && daemon.log.isEmpty, "\(result)")
    }
}
