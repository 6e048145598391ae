// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Model

/// The registry a verb is about; Docker Hub where none is named, as for Docker.
struct RegistryArgument: ParsableArguments {
    @Argument(help: "Registry host, with an optional port (default: docker.io).")
    var registry: String?

    /// Its canonical name.
    func name() throws(CLIError) -> String {
        do { return try RegistryName.named(registry ?? RegistryName.hub) } catch {
            throw .usage(error.detail, hint: error.hint)
        }
    }
}
