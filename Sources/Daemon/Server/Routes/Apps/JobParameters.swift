// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import HTTPAPI
internal import Model

extension JobParameters {
    /// Its value is the names, with spaces between them.
    package static let label = "hivemind.parameters"

    /// Each takes the place of a variable of its name; parameters that are not named stay.
    func applied(to spec: JobSpec) -> JobSpec {
        guard let parameters, !parameters.isEmpty else { return spec }
        var changed = spec
        changed.service.environment.merge(parameters) { _, new in new }
        let known = (spec.service.labels[Self.label] ?? "").split(separator: " ").map { String($0) }
        let all = Set(known).union(parameters.keys)
        changed.service.labels[Self.label] = all.sorted().joined(separator: " ")
        return changed
    }

    /// What the body of a request, if it has one, makes of the spec of a job that runs again.
    ///
    /// Variables decide what a program does: whoever gives some is judged as if the whole job were theirs.
    static func change(askedBy request: APIRequest) throws(Problem) -> JobSpecChange {
        guard request.hasBody else { return { $0 } }
        let given = try request.json(JobParameters.self)
        guard given.parameters?.isEmpty == false else { return { $0 } }
        let caller = request.caller
        let namespace = try request.namespace()
        let change: JobSpecChange = { (spec: JobSpec) throws -> JobSpec in
            let changed = try Validation.job(given.applied(to: spec), named: spec.service.name)
            try Authorization.judge(caller, changed, in: namespace)
            return changed
        }
        return change
    }
}
