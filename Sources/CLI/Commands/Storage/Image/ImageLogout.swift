// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ImageLogout: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "logout", abstract: "Log out of a registry.",
        discussion: """
            Deletes the login of the current namespace, or else the cluster-wide one.
            Running apps are not affected, and nodes can still copy images from each other.
            """,
        examples: "registry logout registry.example:5000")

    @OptionGroup var argument: RegistryArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let registry = try argument.name()
        let output = try global.result()
        let reply = try await owner.client(global).send(RegistryAPI.delete, registry)
        try output.report(reply, name: registry, "logged out of \(registry)")
        output.next("registry ls")
    }
}
