// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Admission
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store

/// Stores admission policies. `AdmissionCheck` enforces them.
package struct AdmissionPolicies: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// - Parameter namespace: selects the policies that apply to it, and hides their other namespaces.
    package func admissionPolicies(namespace: String?) async throws -> ItemList<AdmissionPolicy> {
        try await backend.list { view in
            let all: [AdmissionPolicy] = try view.list(AdmissionPolicy.records).map(\.value)
            guard let namespace else { return all }
            return all.filter { $0.applies(to: namespace) }.map { policy in
                var shown: AdmissionPolicy = policy
                shown.namespaces = policy.namespaces.map { _ in [namespace] }
                return shown
            }
        }
    }

    package func admissionPolicy(_ name: String, namespace: String?) async throws -> AdmissionPolicy {
        let all: [AdmissionPolicy] = try await admissionPolicies(namespace: namespace).items
        guard let policy = all.first(where: { $0.name == name }) else { throw Self.unknownPolicy(name) }
        return policy
    }

    private static func unknownPolicy(_ name: String) -> Problem {
        Problem(.notFound, "no policy `\(name)`", hint: "run `hivemind admission ls` to list the policies")
    }

    package func planAdmissionPolicy(_ policy: AdmissionPolicy) async throws -> AdmissionChange {
        try await backend.catchUp()
        return try await backend.state.read { view in
            let all: [AdmissionPolicy] = try view.list(AdmissionPolicy.records).map(\.value)
            let present: AdmissionPolicy? = all.first { $0.name == policy.name }
            guard present != nil || all.count < AdmissionPolicy.countMax else {
                throw Problem(
                    .conflict, "the limit of \(AdmissionPolicy.countMax) policies is reached",
                    hint: "delete a policy, or combine several into one")
            }
            return AdmissionChange(
                name: policy.name ?? "",
                change: present == nil ? "created" : present == policy ? "unchanged" : "updated",
                violations: try AdmissionCheck(view).violations(of: policy))
        }
    }

    package func putAdmissionPolicy(_ policy: AdmissionPolicy) async throws -> Written<AdmissionChange> {
        let plan: AdmissionChange = try await planAdmissionPolicy(policy)
        let index: UInt64 = try await backend.write(
            .records([try AdmissionPolicy.records.put(plan.name, policy)])
        ).index
        return Written(value: plan, created: plan.change == "created", index: index)
    }

    package func deleteAdmissionPolicy(_ name: String) async throws -> UInt64 {
        try await backend.catchUp()
        // An unreadable policy blocks deploys, so it must be possible to delete it.
        guard try await backend.state.read({ try $0.version(AdmissionPolicy.records, name) }) != nil else {
            throw Self.unknownPolicy(name)
        }
        if DryRun.current != nil {
            throw DryRun.Ended(changes: [DryRunView.Item(kind: "policy", namespace: nil, name: name, change: "deleted")]
            )
        }
        return try await backend.write(.records([AdmissionPolicy.records.delete(name)])).index
    }
}
