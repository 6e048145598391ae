// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console

/// On verbs about images and registry logins. `HIVEMIND_NAMESPACE` does not set it.
struct ImageOwnerOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Namespace that owns the image or login (default: the whole cluster, or the token's namespace if it has "
                + "one).", valueName: "ns"))
    var namespace: String?

    func client(_ global: GlobalOptions) -> Client {
        var client = global.client()
        client.imageOwner = namespace
        return client
    }

    /// The subject of a sentence about a login.
    static func text(_ owner: String?) -> String { owner.map { "namespace `\($0.printable)`" } ?? "the cluster" }
}
