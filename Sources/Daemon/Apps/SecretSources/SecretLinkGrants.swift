// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import HTTPAPI
internal import Model
internal import Store

/// A linked secret is refreshed with the grant of the caller that linked it.
struct SecretLinkGrants: StoredWorkSource {
    /// By secret. The link's own record is shown to viewers as it is, so it cannot hold the grant.
    static let records: RecordType<ObjectKey, StoredGrant> = RecordType(
        "secret_source_grant", coding: .exact, owner: { .record(SecretSourceView.records.id($0)) })

    var kinds: [String] { ["link"] }

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        try view.list(SecretSourceView.records, in: namespace).map { try Self.item($0, in: view) }
    }

    static func item(_ link: StoredRecord<ObjectKey, SecretSourceView>, in view: StateView) throws -> WorkItem {
        let key: ObjectKey = link.key
        return WorkItem(
            StoredWork(kind: "link", key: key, grant: try view.get(records, key)?.value, ending: .pauses),
            judge: { caller in
                try Authorization.judge(caller, .write, .secret, namespace: key.namespace)
                try SecretSource.permit(caller, url: link.value.url, hasCA: false)
                try view.permit(caller, .writeFile(.secret, name: key.name), in: key.namespace)
            },
            // Rewriting the link fails if it was replaced meanwhile, and stops a refresh that has the old grant.
            assign: { [try link.replaced(by: link.value), try records.put(key, $0)] })
    }
}
