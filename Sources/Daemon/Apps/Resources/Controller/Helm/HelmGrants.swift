// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Store

/// A release has a grant for each revision, and limits for each listed object. The client gets these limits,
/// and they come back with each request that the stored content causes.
struct HelmGrants: StoredWorkSource {
    unowned let grants: Grants

    var kinds: [String] { ["helm"] }

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        try view.list(HelmRecords.releases, in: namespace).compactMap { record -> WorkItem? in
            let release: HelmRelease = record.value
            guard let revision = release.deployed ?? release.history.last else { return nil }
            let work = StoredWork(
                kind: "helm", key: record.key, grant: release.grant(of: revision),
                ending: revision.hasHooks == true ? .pauses : .continuesSilently)
            return WorkItem(
                work,
                judge: { caller in
                    try Authorization.judge(caller, .write, .secret, namespace: release.namespace)
                    try release.permit(caller)
                },
                assign: { grant in
                    // The write renews the record's time, which would make the objects of others look like the release's.
                    var taken: HelmRelease = try HelmOwnership.release(record, at: Clock.now(), view)
                    taken.replaced = nil
                    for index in taken.history.indices {
                        var next: StoredGrant = grant
                        // A review covers the installed revision, so the others keep the limits of their authors.
                        if taken.history[index].revision != revision.revision,
                            let stored: StoredGrant = taken.grant(of: taken.history[index])
                        {
                            let old = try grants.narrowed(stored, for: release.namespace, in: view)
                            (next.role, next.namespace) = (min(grant.role, old.role), grant.namespace ?? old.namespace)
                            let added: [APIRight] = (old.without ?? []).filter { grant.without?.contains($0) != true }
                            if !added.isEmpty { next.without = (grant.without ?? []) + added }
                        }
                        (taken.history[index].grant, taken.history[index].restricted) = (next, next.namespace != nil)
                    }
                    for index in taken.objects.indices { taken.objects[index].limits = CallerLimits(grant) }
                    return [try record.replaced(by: taken)]
                })
        }
    }
}

extension CallerLimits {
    fileprivate init(_ grant: StoredGrant) {
        self.init(role: grant.role, namespace: grant.namespace, without: grant.without ?? [])
    }

    /// Nil if they take nothing from the caller.
    func restricting(_ caller: Caller) -> CallerLimits? { covers(caller.limits) ? nil : self }
}

extension HelmRelease {

    /// Sets the limits of all objects after a request has changed the list. Those that the client sent are ignored.
    /// - Parameters:
    ///   - declared: the objects of the request's new revision.
    ///   - author: the limits of that revision.
    mutating func attributeObjects(before: [HelmObject], declared: [HelmObject], author: CallerLimits) {
        let known = Dictionary(keepingFirst: before.map { ($0.id, $0) })
        let ids: Set<String> = Set(declared.map(\.id))
        for (index, object) in objects.enumerated() {
            // An object that loses `keep` is newly listed for deletion.
            let old: HelmObject? = known[object.id].flatMap { $0.keep && !object.keep ? nil : $0 }
            // A revision replaces the objects that it declares, but it only shares the default of a namespace.
            if ids.contains(object.id), old == nil || object.kind != .networkDefault {
                objects[index].limits = author
            } else if let old {
                objects[index].limits = old.limits
            } else {
                // The client may have copied it from an earlier list, so its real author is unknown.
                objects[index].limits = CallerLimits(role: .operator, namespace: namespace, without: author.without)
            }
        }
    }

    /// The release without grants, and with only those limits that the caller must apply.
    func shown(to caller: Caller) -> HelmRelease {
        var release: HelmRelease = self
        for index in history.indices { (release.history[index].grant, release.history[index].hasHooks) = (nil, nil) }
        for index in objects.indices { release.objects[index].limits = objects[index].limits?.restricting(caller) }
        release.replaced = replaced?.map { HelmObject($0.kind, $0.namespace, $0.name, keep: $0.keep) }
        return release
    }

    /// The manifest of a release with objects in other namespaces may contain their secrets.
    func permit(_ caller: Caller) throws(Problem) {
        guard let own: String = caller.namespace, spansNamespaces else { return }
        throw Problem(
            .forbidden,
            "\(caller) is limited to namespace `\(own)`, and release `\(name)` has objects in other namespaces",
            hint: "ask an operator who is not limited to a namespace")
    }
}
