// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import HTTPAPI
package import Model
internal import Store

/// Keeps a request that uses stored Compose files or templates within the limits of the caller who stored them.
package struct AuthorLimits: Sendable {
    /// Has only the permissions that the request's caller and the author share.
    package let caller: Caller
    /// Nil if the limits take nothing from the request's caller.
    private let fact: String?
    private let hint: String

    /// - Parameters:
    ///   - limits: nil for an author without limits.
    ///   - subject: names the stored object.
    ///   - hint: says how the caller can use its own permissions instead.
    package init(_ limits: CallerLimits?, on caller: Caller, subject: String, hint: String) throws {
        self.caller = try caller.narrowed(to: limits)
        self.hint = hint
        if let limits, !limits.covers(caller.limits) {
            fact = "a limited token stored \(subject), so its limits (\(limits.text)) apply"
        } else {
            fact = nil
        }
    }

    /// Adds the cause to a denial, which would otherwise name limits that the caller's own token does not have.
    package func explained(_ problem: Problem) -> Problem {
        guard let fact, problem.code == .forbidden else { return problem }
        var result: Problem = problem
        result.detail = "\(fact): \(problem.detail)"
        result.advice = Hint(text: hint)
        return result
    }

    /// Runs a deploy as `caller`. The running request keeps its audit record and gets the warnings.
    package func deploy<Value>(_ app: ObjectKey, _ body: () async throws -> Value) async throws -> Value {
        guard fact != nil else { return try await body() }
        let outer: RequestContext? = try RequestContext.required()
        let record: Act? = outer?.unrecorded
        let act: Act = record ?? Act(by: caller, what: "put", kind: .app, namespace: app.namespace, name: app.name)
        let inner = RequestContext(caller: caller, act: act, isAudited: record != nil, sender: outer?.caller)
        defer {
            if record != nil, inner.unrecorded == nil { outer?.markRecorded() }
            for warning in inner.warnings { outer?.warn(warning) }
        }
        do { return try await inner.perform { try await body() } } catch let problem as Problem {
            throw explained(problem)
        }
    }
}
