// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import Model

/// A value for a `{name}` in the path of an endpoint.
public protocol PathParameter: Sendable {
    /// The path segments of the value, not yet percent-encoded. Only `{name...}` accepts more than one.
    var pathSegments: [String] { get }
}

/// A string is always one segment: a slash in it is percent-encoded.
extension String: PathParameter {
    public var pathSegments: [String] { [self] }
}

/// The address of a route keeps its slashes: `/v1/routes/example.com/api`.
extension WebAddress: PathParameter {
    public var pathSegments: [String] { description.split(separator: "/").map { String($0) } }
}

extension EndpointDescription {
    /// The path with each `{name}` replaced by the next parameter, percent-encoded.
    func path(with parameters: [any PathParameter]) -> String {
        let parts = path.parts(between: "/")
        precondition(
            parts.count { $0.hasPrefix("{") } == parameters.count, "\(path) was given \(parameters.count) parameters")
        var rest = parameters[...]
        return parts.map { part in
            part.hasPrefix("{")
                ? rest.removeFirst().pathSegments.map { percentEncoded($0) }.joined(separator: "/") : String(part)
        }.joined(separator: "/")
    }
}
