// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import SourcePlan
internal import Store

/// Checks, deploys and previews of a source run with its owner's grant.
struct SourceGrants: StoredWorkSource {
    private static let askOperator: String = "ask an operator whose token has no limits"

    unowned let grants: Grants

    var kinds: [String] { ["source"] }

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        try view.list(SourceStore.records, in: namespace).filter { !$0.value.isDeleting }.map { record in
            WorkItem(
                Self.work(of: record.value), judge: { try Self.permit($0, toRun: record.value) },
                assign: { grant in
                    guard grant.kind != Caller.Kind.task.rawValue, grant.kind != Caller.Kind.fleet.rawValue else {
                        throw Problem(
                            .forbidden, "`\(grant.name)` is a container or a fleet hub, and may not take over a source",
                            hint: "use an API token")
                    }
                    var source: Source = record.value
                    try Self.permit(grant, toChange: source)
                    // A review cannot cover future commits, so the pushers keep the limits that they had.
                    let old = try grants.narrowed(source.grant, for: source.key.namespace, in: view)
                    var limited: StoredGrant = grant
                    (limited.namespace, limited.without) = (old.namespace, old.without)
                    limited.role = min(grant.role, old.role)
                    source.change(to: source.settings, for: SourceSettings(), by: limited)
                    return [try record.replaced(by: source)]
                })
        }
    }

    static func work(of source: Source) -> StoredWork {
        StoredWork(kind: "source", key: source.key, grant: source.grant, ending: .pauses)
    }

    /// The owner with the permissions that it has now.
    /// - Throws: `forbidden` if the source must pause.
    static func owner(of source: Source, _ grants: Grants, in view: StateView) throws -> Caller {
        let item = WorkItem(work(of: source), judge: { try permit($0, toRun: source) }, assign: { _ in [] })
        try grants.check(item, in: view)
        guard let caller: Caller = try grants.caller(for: item.work, in: view) else {
            throw Problem(.internal, "the source of app `\(source.key)` has no owner")
        }
        return caller
    }

    static func permit(_ caller: StoredGrant, toChange source: Source) throws(Problem) {
        guard source.grant.exceeds(caller) else { return }
        throw Problem(
            .forbidden,
            "`\(caller.name)` has fewer permissions than `\(source.grant.name)`, who set the source of app `\(source.key)`",
            hint: askOperator)
    }

    static func permit(_ caller: Caller, toRun source: Source) throws(Problem) {
        let settings: SourceSettings = source.settings
        try Authorization.judge(caller, .write, .app, namespace: source.key.namespace)
        // The caller chooses the server that receives the secret.
        if !settings.secretNames.isEmpty {
            try Authorization.judge(caller, .write, .secret, namespace: source.key.namespace)
        }
        try permit(caller, toRead: try settings.url())
        guard caller.isRestricted else { return }
        guard caller.namespace == nil || settings.previewDomain == nil else {
            throw Problem(
                .forbidden, "\(caller) is limited to one namespace, and each preview needs its own", hint: askOperator)
        }
        guard settings.ca == nil else { throw untrustedServer(caller) }
    }

    /// The guards on the address of a repository or a submodule.
    static func permit(_ caller: Caller, toRead url: GitURL) throws(Problem) {
        guard url.scheme != .file || caller.role == .admin && !caller.isRestricted else {
            throw Problem(
                .forbidden, "\(caller) may not use a repository on the node's file system",
                hint: "use an https or ssh URL, or ask an admin whose token has no limits")
        }
        guard caller.isRestricted else { return }
        guard url.scheme != .git || url.hasRemoteAddress else {
            throw Problem(
                .forbidden, "\(caller) may use the git protocol only with the IPv4 address of another machine",
                hint: "use https or ssh, or \(askOperator)")
        }
        guard url.scheme != .http else { throw untrustedServer(caller) }
    }

    /// As for backups: a web server without a trusted certificate may be one that only the node may reach.
    private static func untrustedServer(_ caller: Caller) -> Problem {
        Problem(
            .forbidden, "\(caller) may not use plain http or a CA of its own for a repository",
            hint: "use https or ssh, or \(askOperator)")
    }
}
