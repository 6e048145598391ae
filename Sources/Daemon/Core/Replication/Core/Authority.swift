// SPDX-License-Identifier: Apache-2.0
package import Model
internal import ServiceLifecycle

/// On whose behalf a write is made. Every write names one, and a write without one is rejected.
///
/// `CoreOwner.propose` takes it as a parameter. The methods of `NodeBackend` take it from the task's scope, which each
/// entry point sets with `perform`.
package enum Authority: Sendable {
    /// A caller's request. Its writes go through `NodeBackend.write`, which checks the caller's rights.
    ///
    /// `term` is set when the leader makes the request for the caller, as in a deploy from git.
    case request(any Requester, term: UInt64?)
    /// The leader in one term. Its writes fail once the term has ended, because they could overwrite newer decisions of
    /// the next leader.
    case leader(term: UInt64)
    /// Work that this node does for itself, such as reporting its devices. No caller's rights limit it.
    case duty(StaticString)

    @TaskLocal private static var scope: Authority?

    /// The authority of the running task; nil where nothing may be written.
    package static var current: Authority? { scope }

    /// The authority of the running task.
    /// - Throws: `internal` when no entry point has set one.
    package static func required() throws(Problem) -> Authority {
        guard let scope else {
            throw Problem(
                .internal, "cannot tell on whose behalf this change is made: nothing was changed",
                hint: "this is a bug; please report it")
        }
        return scope
    }

    /// The term in which a write must be made; nil when any leader may take it.
    package var term: UInt64? {
        switch self {
        case .request(_, let term): term
        case .leader(let term): term
        case .duty: nil
        }
    }

    var isRequest: Bool {
        if case .request = self { true } else { false }
    }

    /// Runs `work`, and the tasks that it starts, with this authority. Detached tasks and threads do not inherit it.
    package func perform<Value>(
        isolation: isolated (any Actor)? = #isolation, _ work: () async throws -> Value
    ) async rethrows -> Value {
        try await Self.$scope.withValue(self, operation: work, isolation: isolation)
    }

    /// Runs the loop of a service with this authority, and cancels it when the node stops.
    package func performUntilShutdown(_ loop: @escaping @Sendable () async -> Void) async {
        await perform { await cancelWhenGracefulShutdown(loop) }
    }

    /// Runs `work` without the authority of the running task, so that it can only read.
    package static func withhold<Value>(
        isolation: isolated (any Actor)? = #isolation, _ work: () async throws -> Value
    ) async rethrows -> Value {
        try await $scope.withValue(nil, operation: work, isolation: isolation)
    }
}

/// The request behind `Authority.request`. The API's module defines callers, and this module does not import it.
package protocol Requester: AnyObject, Sendable {}
