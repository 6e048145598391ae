// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console

/// The SSH context of a new cluster. It needs no token and no open port, and works through a jump host.
struct NewContext: Sendable {
    let name: String
    private let address: String
    private let file: ContextFile

    /// Chooses a name that replaces no other context.
    init(_ server: SSHDestination, name given: String?, domain: String?, _ terminal: Terminal) throws {
        let address: String = Context.sshPrefix + server.description
        self.address = address
        file = ContextFile(terminal)
        guard file.directory != nil else {
            throw CLIError(.general, "cannot save a context: HOME is not set", hint: "set HIVEMIND_CONFIG_DIR")
        }
        let saved: SavedContexts = try file.read()
        if let given {
            try Context.checkName(given)
            guard saved[given] == nil || saved[given]?.addresses == [address] else {
                throw CLIError(
                    .conflict, "the context `\(given)` exists, and does not connect to \(server)",
                    hint: "choose another name, or remove it: hivemind context rm \(given)")
            }
            name = given
        } else if let earlier = saved.contexts.first(where: { $0.addresses == [address] }) {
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
            if list[name]?.addresses != [address] { list[name] = Context(name: name, addresses: [address], digest: "") }
            list.current = name
        }
    }
}
