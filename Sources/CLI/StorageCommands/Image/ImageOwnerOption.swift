// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console

/// On verbs about images and registry logins. `HIVEMIND_NAMESPACE` does not set it.
struct ImageOwnerOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The namespace that owns it (default: the whole cluster, or a bound token's namespace).", valueName: "ns"))
    var namespace: String?

    func client(_ global: GlobalOptions) -> Client {
        var client = global.client()
        client.imageOwner = namespace
        return client
    }

    /// The subject of a sentence about a login.
    static func text(_ owner: String?) -> String { owner.map { "namespace `\($0.printable)`" } ?? "the cluster" }
}
