// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import HTTPAPI
internal import Model
internal import ResourceAPI
internal import ResourcePlan
internal import Store

/// An owned app is deleted with the permissions of the caller that gave it its owner.
struct OwnershipGrants: StoredWorkSource {
    var kinds: [String] { ["ownership"] }

    func work(in view: StateView, namespace: String?) throws -> [WorkItem] {
        // The cluster's own operators own their apps without a grant.
        let all = try view.ownedApps(namespace: namespace)
        return all.filter { $0.app.grant != nil || !$0.app.owner.contains(".hivemind.dev/") }.map {
            Self.item($0.app, version: $0.version, in: view)
        }
    }

    static func mayDelete(_ app: OwnedApp, _ grants: Grants, in view: StateView) throws -> Bool {
        do { try grants.check(item(app, version: 0, in: view), in: view) } catch let problem as Problem
            where problem.code == .forbidden
        {
            return false
        }
        return true
    }

    private static func item(_ app: OwnedApp, version: UInt64, in view: StateView) -> WorkItem {
        WorkItem(
            // Operators run as tasks that come and go, and a caller with access starts the deletion.
            StoredWork(kind: "ownership", key: app.key, grant: app.grant, ending: .continuesSilently),
            judge: { caller in
                try Authorization.judge(caller, .write, .app, namespace: app.namespace)
                try view.permit(caller, .delete(app.key, isSchedule: false), in: app.namespace)
            },
            assign: { grant in
                var taken: OwnedApp = app
                taken.grant = grant
                return [try ResourceRecords.apps.put(app.key, taken, if: .version(version))]
            })
    }
}
