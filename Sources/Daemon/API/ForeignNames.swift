// SPDX-License-Identifier: Apache-2.0
internal import Model

extension Problem {
    /// Ports and domains belong to the whole cluster, so the state names their owner in a refusal. A caller that is bound to a
    /// namespace learns only that the owner is in another one.
    func hidingNames(outside namespace: String) -> Problem {
        var problem = self
        if code == .portConflict, let mark = detail.firstRange(of: " is published by app `") {
            let owner = detail[mark.upperBound...].prefix { $0 != "`" }.split(separator: "/")
            guard (owner.count > 1 ? String(owner[0]) : ObjectKey.defaultNamespace) != namespace else { return self }
            problem.detail = "\(detail[..<mark.lowerBound]) is published in another namespace"
            problem.hint = "choose another host port"
        } else if code == .conflict, detail.hasPrefix("domain "),
            let mark = detail.firstRange(of: " belongs to namespace `")
        {
            problem.detail = "\(detail[..<mark.lowerBound]) belongs to another namespace"
            problem.hint = "choose another domain, or ask an admin"
        }
        return problem
    }
}
