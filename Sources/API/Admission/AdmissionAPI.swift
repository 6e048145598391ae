// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for admission policies.
package enum AdmissionAPI {
    /// The `kind` of the subject of a problem that a policy caused.
    package static let subjectKind: String = "admission_policy"

    package static let list: Endpoint<NoBody, ItemList<AdmissionPolicy>> = Endpoint(
        .get, "/v1/admission-policies", access: .read(.admission), group: .models, summary: "List admission policies")
    package static let get: Endpoint<NoBody, AdmissionPolicy> = Endpoint(
        .get, "/v1/admission-policies/{name}", access: .read(.admission), group: .models,
        summary: "Show an admission policy")
    /// The policy rejects requests with 403 and a `subject` of kind `admission_policy`. In the mode `warn`,
    /// `Hivemind-Warning` lists percent-encoded warnings, separated by commas.
    package static let put: Endpoint<AdmissionPolicy, AdmissionChange> = Endpoint(
        .put, "/v1/admission-policies/{name}", access: .write(.admission), group: .models,
        summary: "Create or replace an admission policy", statuses: [200, 201])
    package static let plan: Endpoint<AdmissionPolicy, AdmissionChange> = Endpoint(
        .post, "/v1/admission-policies/{name}/plan", access: .write(.admission), group: .models,
        summary: "Show the effect of an admission policy without applying it")
    package static let delete: Endpoint<NoBody, NoBody> = Endpoint(
        .delete, "/v1/admission-policies/{name}", access: .write(.admission), group: .models,
        summary: "Delete an admission policy", statuses: [204])
}

/// The result of applying a policy.
package struct AdmissionChange: Hashable, Codable, Sendable {
    /// An existing object that breaks the policy.
    package struct Violation: Hashable, Codable, Sendable {
        /// `model`, `app`, `job` or `cron`.
        package var kind: String
        package var namespace: String
        package var name: String
        package var message: String

        package init(kind: String, _ key: ObjectKey, message: String) {
            self.kind = kind
            namespace = key.namespace
            name = key.name
            self.message = message
        }
    }

    package static let violationsMax: Int = 100

    package var name: String
    /// `created`, `updated` or `unchanged`.
    package var change: String
    package var violations: [Violation]

    package init(name: String, change: String, violations: [Violation]) {
        self.name = name
        self.change = change
        self.violations = Array(violations.prefix(Self.violationsMax))
    }
}
