// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console

/// The steps of an `rm` verb that deletes objects by name.
package struct Deletion {
    package let client: Client
    package let output: Output
    private let names: [String]
    private let noun: String

    package init(of names: [String], _ noun: String, _ global: GlobalOptions, _ scope: NamespaceOption? = nil) throws {
        (client, output) = try global.connect(scope)
        self.names = names
        self.noun = noun
    }

    /// Fails before the prompt if the only object does not exist.
    package func lookUp(_ endpoint: Endpoint<NoBody, some Codable & Sendable>, yes: Bool) async throws {
        guard !yes, output.terminal.canAsk, names.count == 1 else { return }
        _ = try await client.call(endpoint, names[0])
    }

    /// Prompts once for all objects.
    package func confirm(yes: Bool, plural: String? = nil, suffix: String = "") throws {
        let kind = names.count == 1 ? noun : plural ?? "\(noun)s"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))\(suffix)", yes: yes)
    }

    /// Deletes and reports each object, and then calls `after` with its name.
    package func send(
        _ endpoint: Endpoint<NoBody, NoBody>, headers: [String: String] = [:],
        after: (String) async throws -> Void = { _ in }
    ) async throws {
        try await EachOf.run(names) { name in
            let reply = try await client.send(endpoint, name, headers: headers)
            try output.show(json: reply.body, names: [name]) { _ in "\(noun) `\(name)` deleted\n" }
            try await after(name)
        }
    }
}
