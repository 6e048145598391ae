// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Returns the value of an environment variable, or nil if it is not set.
public typealias Environment = (String) -> String?

extension Client {
    /// A client for the daemon that the `hivemind` command would use. It sends no request yet.
    /// - Parameters:
    ///   - socket: the path of a daemon's socket. It takes precedence over `context`.
    ///   - context: the name of a saved context. If both are nil, `HIVEMIND_SOCKET`, `HIVEMIND_CONTEXT`, the current context and
    ///     the default socket are used, in this order.
    ///   - namespace: nil uses `HIVEMIND_NAMESPACE`, then the namespace of the context.
    /// - Throws: `CLIError` if the context does not exist or the file of contexts cannot be read.
    public static func connect(
        socket: String? = nil, context: String? = nil, namespace: String? = nil,
        environment: Environment = Client.processEnvironment
    ) throws(CLIError) -> Client {
        let target: Target = try Target.chosen(socket: socket, context: context, environment: environment)
        var namespace: String? = namespace ?? environment("HIVEMIND_NAMESPACE")?.nilIfEmpty
        if case .context(let saved) = target { namespace = namespace ?? saved.namespace }
        let transport: any Transport =
            switch target {
            case .socket(let path): SocketTransport(socket: path, identity: IdentityFile(environment))
            case .context(let context): RenewingTransport(context, file: ContextFile(environment: environment))
            }
        return Client(transport: transport, namespace: namespace)
    }

    /// The `Environment` of this process.
    public static func processEnvironment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
