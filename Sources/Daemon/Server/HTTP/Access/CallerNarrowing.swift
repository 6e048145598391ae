// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPTypes
package import Model

extension Caller {
    package var limits: CallerLimits { CallerLimits(role: role, namespace: namespace, without: without) }

    /// The same identity with only those of its permissions that are within the limits.
    /// - Throws: `forbidden` if they have no namespace in common.
    package func narrowed(to limits: CallerLimits?) throws(Problem) -> Caller {
        guard let limits else { return self }
        if let namespace, let other = limits.namespace, namespace != other {
            throw Problem(
                .forbidden,
                "\(self) is limited to namespace `\(namespace)` and may not act for \(Validation.shown(other))",
                hint: "ask an operator who is not limited to a namespace")
        }
        var caller: Caller = self
        (caller.role, caller.namespace) = (min(role, limits.role), namespace ?? limits.namespace)
        caller.without += limits.without.filter { !without.contains($0) }
        return caller
    }

    func narrowed(by headers: HTTPFields) throws(Problem) -> Caller {
        guard let text: String = headers[.hivemindLimits] else { return self }
        return try narrowed(to: try CallerLimits(parsing: text))
    }
}
