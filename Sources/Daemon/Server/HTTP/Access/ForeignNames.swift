// SPDX-License-Identifier: Apache-2.0
package import Model

extension Problem {
    /// Ports and domains belong to the whole cluster, so the state names their owner in a refusal. A caller that is bound to a
    /// namespace learns only that the owner is in another one.
    package func hidingNames(outside namespace: String) -> Problem {
        guard let owner, owner.namespace != namespace else { return self }
        var problem = self
        problem.owner = nil
        switch subject {
        case let port? where port.kind == "port":
            problem.detail = "port \(port.name) is published in another namespace"
            problem.advice = "choose another host port"
        case let subject?:
            problem.detail = "\(subject.kind) `\(subject.name)` belongs to another namespace"
            problem.advice = "choose another \(subject.kind), or contact an admin"
        case nil:
            problem.detail = "the request conflicts with an object in another namespace"
            problem.advice = "contact an admin"
        }
        problem.fields = fields?.map { [detail = problem.detail] in Field(path: $0.path, detail: detail) }
        return problem
    }
}
