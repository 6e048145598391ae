// SPDX-License-Identifier: Apache-2.0

/// The daemon a command talks to.
public enum Target: Hashable, Sendable {
    case socket(String)
    case context(Context)

    /// The socket of a daemon that was started without `--socket`.
    public static let defaultSocket = "/run/hivemind/hivemind.sock"

    /// An explicit socket wins, then a context by flag, then the environment in the same order, then the context that was
    /// chosen with `context use`; else the socket of this machine's daemon.
    public static func chosen(socket: String?, context: String?, environment: Environment) throws(CLIError) -> Target {
        func setting(_ name: String) -> String? { environment(name)?.nilIfEmpty }
        if let socket { return .socket(socket) }
        if let context { return try named(context, environment: environment) }
        if let socket = setting("HIVEMIND_SOCKET") { return .socket(socket) }
        if let context = setting("HIVEMIND_CONTEXT") { return try named(context, environment: environment) }
        let list = try ContextFile(environment: environment).read()
        guard let current = list.current else { return .socket(defaultSocket) }
        return .context(try list.required(current))
    }

    /// The environment variable that overrides `context use`, and the context that it selects.
    /// - Returns: nil if none is set. A socket counts as the context `local`.
    public static func override(in environment: Environment) -> (variable: String, context: String)? {
        if environment("HIVEMIND_SOCKET")?.isEmpty == false { return ("HIVEMIND_SOCKET", Context.local) }
        return environment("HIVEMIND_CONTEXT").flatMap { $0.isEmpty ? nil : ("HIVEMIND_CONTEXT", $0) }
    }

    private static func named(_ name: String, environment: Environment) throws(CLIError) -> Target {
        if name == Context.local { return .socket(defaultSocket) }
        return .context(try ContextFile(environment: environment).read().required(name))
    }
}

/// The way to a daemon that could not be chosen: says why when it is used.
public struct ClosedTransport: Transport {
    public let error: CLIError

    /// - Parameter error: thrown by every request.
    public init(error: CLIError) { self.error = error }

    public func send(_ request: APIRequest) async throws -> APIReply { throw error }

    public func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        AsyncThrowingStream { $0.finish(throwing: error) }
    }

    public func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { lines(request) }
}
