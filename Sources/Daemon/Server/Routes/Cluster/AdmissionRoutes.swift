// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
package import Backend
package import HTTPAPI
internal import Model

/// Rules about the models and images that may be installed and deployed.
package enum AdmissionRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            .list(AdmissionAPI.list) { request in
                try await AdmissionPolicies(backend).admissionPolicies(namespace: request.namespaceFilter())
            },
            .get(AdmissionAPI.get) { request in
                try Problem.at("name", Validation.name(request.name, kind: "policy"))
                return try await AdmissionPolicies(backend).admissionPolicy(
                    request.name, namespace: request.namespaceFilter())
            },
            .put(AdmissionAPI.put, dryRun: .rejected(hint: "use POST /v1/admission-policies/NAME/plan")) { request in
                try await AdmissionPolicies(backend).putAdmissionPolicy(policy(in: request))
            },
            Route(AdmissionAPI.plan, isAudited: false) { request in
                try .json(try await AdmissionPolicies(backend).planAdmissionPolicy(try policy(in: request)))
            },
            .delete(AdmissionAPI.delete) { request in
                try Problem.at("name", Validation.name(request.name, kind: "policy"))
                return try await AdmissionPolicies(backend).deleteAdmissionPolicy(request.name)
            },
        ]
    }

    private static func policy(in request: APIRequest) throws(Problem) -> AdmissionPolicy {
        try Problem.at("name", Validation.name(request.name, kind: "policy"))
        var policy: AdmissionPolicy = try request.json(for: AdmissionAPI.put)
        guard policy.name == nil || policy.name == request.name else {
            throw Problem(.badRequest, "the policy's `name` differs from the name in the path", hint: "omit `name`").at(
                "name")
        }
        policy.name = request.name
        guard let fault = policy.faults.first else { return policy }
        throw Problem(.invalidSpec, (fault.key.isEmpty ? "" : "`\(fault.key)` ") + fault.message, hint: fault.hint)
            .at(policy.faults.filter { !$0.key.isEmpty }.map { Problem.Field(path: $0.key, detail: $0.message) })
    }
}
