// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Model
internal import Store

/// A hub's commands have the link's role and namespace, within the grant of the admin who connected the cluster.
struct HubGrants: StoredWorkSource {
    var kinds: [String] { ["fleet"] }

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        guard let record = try view.get(StoredLink.record),
            namespace == nil || namespace == Self.key(record.value).namespace
        else { return [] }
        return [
            Self.item(record.value) { grant in
                var link: StoredLink = record.value
                link.grant = grant
                return [try record.replaced(by: link)]
            }
        ]
    }

    /// The caller of a command that starts now.
    /// - Throws: `forbidden` if the link's grant has ended.
    static func caller(of link: StoredLink, _ grants: Grants, in view: StateView) throws -> Caller {
        let item: WorkItem = item(link) { _ in [] }
        try grants.check(item, in: view)
        return try link.caller.narrowed(to: try grants.caller(for: item.work, in: view)?.limits)
    }

    private static func key(_ link: StoredLink) -> ObjectKey {
        ObjectKey(namespace: link.namespace ?? ObjectKey.defaultNamespace, name: link.name)
    }

    private static func item(_ link: StoredLink, assign: @escaping (StoredGrant) throws -> [ChangeRecords.Item])
        -> WorkItem
    {
        WorkItem(
            StoredWork(kind: "fleet", key: key(link), grant: link.grant, ending: .pauses),
            judge: { try Authorization.judge($0, .write, .fleet, namespace: nil) }, assign: assign)
    }
}
