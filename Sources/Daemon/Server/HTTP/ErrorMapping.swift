// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import Logging
package import Model
internal import NIOCore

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

    /// Names the field of the request that refers to the missing or conflicting object, if exactly one does.
    func locatingSubject(in request: APIRequest) -> Problem {
        guard fields == nil, let subject, let body = JSONValue(parsing: String(buffer: request.body)) else {
            return self
        }
        let paths: [String] = Self.paths(of: subject.name, in: body, at: "")
        // An app, its secret and its volume often have the same name.
        let named: [String] = paths.count == 1 ? paths : paths.filter { $0.hasSuffix(subject.kind) }
        guard named.count == 1, let path = named.first else { return self }
        return at(path)
    }

    private static func paths(of text: String, in value: JSONValue, at path: String) -> [String] {
        switch value {
        case .text(let found): found == text ? [path] : []
        case .array(let values): values.enumerated().flatMap { paths(of: text, in: $1, at: "\(path)[\($0)]") }
        case .object(let members): members.flatMap { paths(of: text, in: $1, at: path.isEmpty ? $0 : "\(path).\($0)") }
        default: []
        }
    }
}
