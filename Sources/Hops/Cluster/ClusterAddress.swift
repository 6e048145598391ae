// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel
internal import Model

/// The names that `hops setup` gives to the parts of a store. Containers of the same namespace can use them.
public enum ClusterStore {
    public static let app = "hops"
    /// Requests to this port need an API key.
    public static let port: UInt16 = 8080
    /// Listens on the container's loopback address, so only sessions that Hivemind has authorised reach it.
    public static let sessionPort: UInt16 = 8081
    public static let url = "http://\(app):\(port)"
    public static let readSecret = "hops-read"
    public static let writeSecret = "hops-write"
    public static let volume = "hops-data"
    /// Where the volume is mounted.
    public static let directory = "/data"
}

/// A host of the form `hivemind://NAMESPACE?context=NAME` or `?socket=PATH`. All three parts are optional.
public struct ClusterAddress: Hashable, Sendable, CustomStringConvertible {
    private static let scheme = "hivemind://"

    public var socket: String?
    public var context: String?
    public var namespace: String?

    public init(socket: String? = nil, context: String? = nil, namespace: String? = nil) {
        (self.socket, self.context, self.namespace) = (socket, context, namespace)
    }

    /// - Returns: nil for any other kind of host.
    public init?(host: String?) throws {
        guard let host, host.hasBytePrefix(Self.scheme) else { return nil }
        let (path, query) = String(host.dropFirst(Self.scheme.count)).cut(at: "?")
        namespace = path.splitBytes(at: "/").first
        for pair in (query ?? "").splitBytes(at: "&") {
            let sides = pair.splitBytes(at: "=", maxSplits: 1)
            guard sides.count == 2, let value = percentDecoded(sides[1]), ["socket", "context"].contains(sides[0]),
                socket == nil, context == nil
            else {
                throw HopsError(
                    .invalid, "invalid host `\(host)`",
                    hint: "write hivemind://NAMESPACE, optionally with ?context=NAME or ?socket=PATH")
            }
            if sides[0] == "socket" { socket = value } else { context = value }
        }
    }

    public var description: String {
        let query =
            socket.map { "?socket=" + percentEncoded($0, keeping: "/") }
            ?? context.map { "?context=" + percentEncoded($0) }
        return Self.scheme + (namespace ?? "") + (query ?? "")
    }
}
