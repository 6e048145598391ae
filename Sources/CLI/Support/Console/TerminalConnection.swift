// SPDX-License-Identifier: Apache-2.0
package import APIClient

// Connects the API client to the environment and the transports of a `Terminal`, which tests replace.

extension Terminal {
    package func transport(_ target: Target) -> any Transport {
        switch target {
        case .socket(let path): connect(path)
        case .context(let context): transport(of: context)
        }
    }

    private func transport(of context: Context) -> any Transport {
        let file = ContextFile(self)
        guard let token: String = context.token else { return remote(context) }
        if Target.server != nil {
            // A token from --token or the environment is used as given.
            let saved: [Context] = (try? file.read().contexts) ?? []
            guard saved.contains(where: { $0.token == token }) else { return remote(context) }
        }
        return RenewingTransport(context, file: file, connect: remote, warn: { Terminal.current.note($0) })
    }

    /// A client that prints its notes and asks its questions on the current terminal.
    package static func client(transport: any Transport, namespace: String?) -> Client {
        var client: Client = Client(transport: transport, namespace: namespace) { Terminal.current.note($0) }
        if Terminal.current.checksClusterVersion { client.versionCheck = VersionCheck() }
        return client.confirmingSharedWrites(yes: nil)
    }
}

extension Target {
    /// The cluster that `--server` or `--token` selects. It overrides every other choice.
    @TaskLocal package static var server: Context?

    package static func chosen(socket: String?, context: String?, _ terminal: Terminal) throws(CLIError) -> Target {
        if let server { return .context(server) }
        return try chosen(socket: socket, context: context, environment: terminal.environment)
    }
}

extension ContextFile {
    package init(_ terminal: Terminal) { self.init(environment: terminal.environment) }
}
