// SPDX-License-Identifier: Apache-2.0
package import Logging
package import Model

extension Problem {
    /// What a client is told of `error`. An error nobody classified is logged in full.
    package static func from(_ error: any Error, logger: Logger) -> Problem {
        switch error {
        case let problem as Problem:
            return problem
        case let fault as RouteFault:
            return fault.problem
        case let error as any ReasonError:
            return Problem(error.reason)
        case is CancellationError:
            return stoppingProblem
        default:
            logger.error("request failed unexpectedly", metadata: ["error": "\(error)"])
            return Problem(
                .internal, "unexpected error: \(error)", hint: "search the daemon's log for the request ID")
        }
    }
}
