// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A fix as data. The CLI prints its command on a line of its own, and the web UI shows a button.
///
/// Offer one only where it is safe to run without further thought. A `Hint` prints it.
public struct FixAction: Hashable, Codable, Sendable {
    /// The words of the command, joined by dots: `volume.restore`. Later versions add actions.
    public var action: String
    /// The positional arguments of the command.
    public var arguments: [String]
    /// Its flags without `--`. A flag that takes no value has an empty one.
    public var options: [String: String]
    /// Nil for `default`, unless the command replaces data.
    public var namespace: String?
    /// The text of a button.
    public var label: String
    public var command: String
    /// True if the user must complete it, for example because an argument is a placeholder such as FILE.
    public var needsInput: Bool?

    package typealias Options = [(name: String, value: String)]

    /// A fix for an object of a namespace. The object's name is the first argument.
    package init(
        _ kind: Kind, _ key: ObjectKey, _ arguments: String..., options: Options = [], label: String? = nil,
        needsInput: Bool = false
    ) {
        self.init(
            kind, [key.name] + arguments, namespace: key.namespace, options: options, label: label,
            needsInput: needsInput)
    }

    /// - Parameter label: replaces the label of the kind.
    package init(
        _ kind: Kind, _ arguments: [String] = [], namespace: String? = nil, options: Options = [],
        label: String? = nil, needsInput: Bool = false
    ) {
        action = kind.rawValue
        self.arguments = arguments
        self.options = Dictionary(options) { $1 }
        // Without the flag, a context or HIVEMIND_NAMESPACE would aim the command at another object of that name.
        self.namespace = namespace == ObjectKey.defaultNamespace && !kind.replacesData ? nil : namespace
        self.label = label ?? (kind.label.hasSuffix(" ") ? kind.label + (arguments.first ?? "") : kind.label)
        // `options` has only the last value of a repeated flag.
        self.needsInput = needsInput || self.options.count < options.count ? true : nil

        var words: [String] = kind == .clusterRecover ? ["sudo", "hivemind"] : ["hivemind"]
        words += action.split(separator: ".").map(String.init)
        words += arguments.map(\.shellWord)
        for (name, value) in options { words += value.isEmpty ? ["--\(name)"] : ["--\(name)", value.shellWord] }
        if let named: String = self.namespace { words += ["--namespace", named.shellWord] }
        command = words.joined(separator: " ")
    }
}

extension FixAction {
    /// A command that fixes something, or that the web UI has a button for.
    package enum Kind: String, CaseIterable, Sendable {
        case appRestart = "app.restart"
        case appRollback = "app.rollback"
        case appScale = "app.scale"
        case appSourceSync = "app.source.sync"
        case appStart = "app.start"
        case appStop = "app.stop"
        case appUpdate = "app.update"
        case authGrantTake = "auth.grant.take"
        case clusterBackup = "cluster.backup"
        case clusterBackupInclude = "cluster.backup.include"
        case clusterRecover = "cluster.recover"
        case confirmRecoveryCode = "cluster.recovery-code.confirm"
        case showRecoveryCode = "cluster.recovery-code.show"
        case databaseBackup = "database.backup"
        case databaseRestore = "database.restore"
        case databaseVerify = "database.verify"
        case imageScan = "image.scan"
        case jobCancel = "job.cancel"
        case jobLogs = "job.logs"
        case jobRetry = "job.retry"
        case modelInstall = "model.install"
        case nodeAdd = "node.add"
        case nodeLabel = "node.label"
        case nodeRemove = "node.rm"
        case nodeTaint = "node.taint"
        case nodeUncordon = "node.uncordon"
        case notifyTest = "notify.test"
        case rolloutAbort = "rollout.abort"
        case rolloutResume = "rollout.resume"
        case routeCreate = "route.create"
        case secretRefresh = "secret.refresh"
        case secretSet = "secret.set"
        case renewCertificates = "security.certs.renew"
        case systemPrune = "system.prune"
        case volumeBackup = "volume.backup"
        case volumeFailover = "volume.failover"
        case volumeMove = "volume.move"
        case volumeRestore = "volume.restore"
        case volumeStandby = "volume.standby"

        fileprivate var replacesData: Bool { [.databaseRestore, .volumeFailover, .volumeRestore].contains(self) }

        /// A label that ends with a space gets the first argument.
        fileprivate var label: String {
            switch self {
            case .appRestart: "Restart "
            case .appRollback: "Roll back "
            case .appScale: "Scale "
            case .appSourceSync: "Deploy the latest commit of "
            case .appStart: "Start "
            case .appStop: "Stop "
            case .appUpdate: "Update "
            case .authGrantTake: "Take over "
            case .clusterBackup: "Back up the cluster"
            case .clusterBackupInclude: "Back up "
            case .clusterRecover: "Recover the cluster"
            case .confirmRecoveryCode: "Confirm the recovery code"
            case .showRecoveryCode: "Show the recovery code"
            case .databaseBackup: "Back up database "
            case .databaseRestore: "Restore database "
            case .databaseVerify: "Test the backups of "
            case .imageScan: "Scan "
            case .jobCancel: "Cancel job "
            case .jobLogs: "See the log of "
            case .jobRetry: "Retry job "
            case .modelInstall: "Install "
            case .nodeAdd: "Add a node"
            case .nodeLabel: "Change the labels of "
            case .nodeRemove: "Remove node "
            case .nodeTaint: "Change the taints of "
            case .nodeUncordon: "Uncordon node "
            case .notifyTest: "Test target "
            case .rolloutAbort: "Abort the rollout of "
            case .rolloutResume: "Resume the rollout of "
            case .routeCreate: "Change route "
            case .secretRefresh: "Refresh secret "
            case .secretSet: "Set secret "
            case .renewCertificates: "Renew the certificate of "
            case .systemPrune: "Free disk space"
            case .volumeBackup: "Back up volume "
            case .volumeFailover: "Use the standby of "
            case .volumeMove: "Move volume "
            case .volumeRestore: "Restore volume "
            case .volumeStandby: "Keep a standby of "
            }
        }
    }
}
