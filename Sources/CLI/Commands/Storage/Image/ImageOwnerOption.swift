// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

/// On verbs about images and registry logins.
struct ImageOwnerOption: CommonOptions {
    @Option(
        "Namespace that owns the image or login (default: the current one; an import is cluster-wide).", valueName: "ns"
    )
    var namespace: String?
    @Flag(help: "Use or create the image or login that all namespaces share.") var clusterWide: Bool = false

    func validate() throws {
        guard clusterWide, namespace != nil else { return }
        throw CLIError.usage("cannot use --cluster-wide with --namespace", hint: "use only one of them")
    }

    func client(_ global: GlobalOptions) -> Client {
        var client = global.client()
        client.imageOwner = clusterWide ? ScopedName.cluster : namespace
        return client
    }

    /// The subject of a sentence about a login.
    static func text(_ owner: String?) -> String { owner.map { "namespace `\($0.printable)`" } ?? "the cluster" }
}
