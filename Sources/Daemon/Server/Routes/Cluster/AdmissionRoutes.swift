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
            Route(AdmissionAPI.list, reads: .local) { request in
                let list: ItemList<AdmissionPolicy> = try await AdmissionPolicies(backend).admissionPolicies(
                    namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            Route(AdmissionAPI.get, reads: .linearizable) { request in
                try Problem.at("name", Validation.name(request.name, kind: "policy"))
                let index: UInt64 = backend.appliedIndex
                return try .json(
                    try await AdmissionPolicies(backend).admissionPolicy(
                        request.name, namespace: try request.namespaceFilter()),
                    index: index)
            },
            Route(AdmissionAPI.put, dryRun: .rejected(hint: "use POST /v1/admission-policies/NAME/plan")) { request in
                let written: Written<AdmissionChange> = try await AdmissionPolicies(backend).putAdmissionPolicy(
                    try policy(in: request))
                return try .json(written.value, written.created ? .created : .ok, index: written.index)
            },
            Route(AdmissionAPI.plan, isAudited: false) { request in
                try .json(try await AdmissionPolicies(backend).planAdmissionPolicy(try policy(in: request)), index: nil)
            },
            Route(AdmissionAPI.delete, dryRun: .supported) { request in
                try Problem.at("name", Validation.name(request.name, kind: "policy"))
                return APIReply(
                    .noContent, index: try await AdmissionPolicies(backend).deleteAdmissionPolicy(request.name))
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
