// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console

/// The SSH context of a new cluster. It needs no token and no open port, and works through a jump host.
struct NewContext: Sendable {
    let name: String
    private let servers: [String]
    private let file: ContextFile

    /// Chooses a name that replaces no other context.
    init(_ all: [SSHDestination], name given: String?, domain: String?, _ terminal: Terminal) throws {
        let server: String = all[0].description
        servers = all.map(\.description)
        file = ContextFile(terminal)
        guard file.directory != nil else {
            throw CLIError(.general, "cannot save a context: HOME is not set", hint: "set HIVEMIND_CONFIG_DIR")
        }
        let saved: SavedContexts = try file.read()
        if let given {
            try Context.checkName(given)
            guard saved[given] == nil || saved[given]?.sshDestinations.contains(server) == true else {
                throw CLIError(
                    .conflict, "the context `\(given)` exists, and does not connect to \(server)",
                    hint: "choose another name, or remove it: hivemind context rm \(given)")
            }
            name = given
        } else if let earlier = saved.contexts.first(where: { $0.sshDestinations.contains(server) }) {
            name = earlier.name
        } else {
            let base = String((domain ?? "cluster").prefix(58))
            let names = (1...SavedContexts.countMax + 1).lazy.map { $0 == 1 ? base : "\(base)-\($0)" }
            name = names.first { saved[$0] == nil } ?? base
        }
    }

    /// It becomes the current context, so that `hivemind up` deploys to the new cluster.
    func save() throws {
        try file.update { list in
            var context: Context = Context(name: name, addresses: [Context.sshPrefix + servers[0]], digest: "")
            (context.namespace, context.servers) = (list[name]?.namespace, Array(servers.prefix(Context.addressesMax)))
            (list[name], list.current) = (context, name)
        }
    }
}

extension ContextFile {
    /// Lets a saved SSH context find its nodes now, while its server is up. A later command would repeat this.
    func learnNodes(of name: String, _ terminal: Terminal) async {
        guard let context: Context = try? read()[name], context.sshDestination != nil else { return }
        SSHContextTransport.forgetChoices()
        _ = try? await Client(transport: terminal.remote(context), namespace: nil).call(SystemAPI.status)
    }
}
