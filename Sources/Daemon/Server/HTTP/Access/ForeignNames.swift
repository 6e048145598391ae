// SPDX-License-Identifier: Apache-2.0
package import Model

extension Problem {
    /// Ports and domains belong to the whole cluster, so the state names their owner in a refusal. A caller that is bound to a
    /// namespace learns only that the owner is in another one.
    package func hidingNames(outside namespace: String) -> Problem {
        let conflict = owner == nil ? withOwnerFromReleasedText : self
        guard let owner = conflict.owner, owner.namespace != namespace else { return self }
        var problem = conflict
        problem.owner = nil
        switch conflict.subject {
        case let port? where port.kind == "port":
            problem.detail = "port \(port.name) is published in another namespace"
            problem.hint = "choose another host port"
        case let subject?:
            problem.detail = "\(subject.kind) `\(subject.name)` belongs to another namespace"
            problem.hint = "choose another \(subject.kind), or contact an admin"
        case nil:
            problem.detail = "the request conflicts with an object in another namespace"
            problem.hint = "contact an admin"
        }
        problem.fields = fields?.map { [detail = problem.detail] in Field(path: $0.path, detail: detail) }
        return problem
    }

    /// Released wording: below feature level 6 the state names the owner only in this text.
    private var withOwnerFromReleasedText: Problem {
        if code == .portConflict, let mark = detail.firstRange(of: " is published by app `") {
            let port = String(detail[..<mark.lowerBound].trimmingPrefix("port "))
            let app = detail[mark.upperBound...].prefix { $0 != "`" }.split(separator: "/")
            let namespace = app.count > 1 ? String(app[0]) : ObjectKey.defaultNamespace
            return about(Subject(kind: "port", name: port), ownedBy: .namespace(namespace))
        }
        if code == .conflict, detail.hasPrefix("domain `"), let mark = detail.firstRange(of: "` belongs to namespace `")
        {
            let domain = String(detail[..<mark.lowerBound].trimmingPrefix("domain `"))
            let namespace = String(detail[mark.upperBound...].prefix { $0 != "`" })
            return about(Subject(kind: "domain", name: domain), ownedBy: .namespace(namespace))
        }
        return self
    }
}
