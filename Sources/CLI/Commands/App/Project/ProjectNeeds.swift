// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Glibc
internal import Model
internal import Projects

/// What has to be there before services of a project run.
extension ProjectPlan {
    /// Runs the builds. Those with the same inputs run once.
    /// - Returns: the digests by name.
    @discardableResult
    func build(_ client: Client, _ terminal: Terminal) async throws -> [String: String] {
        var digests: [String: String] = [:]
        for image in ImageBuild.merged(builds) {
            terminal.note("building \(image.names.joined(separator: ", ").printable)")
            let built = try await image.run(client, terminal).value.items
            for name in image.names { digests[name] = built.first { image.isNamed($0.name) }?.digest }
        }
        return digests
    }

    /// Paths that are mounted and not there, as Docker does it.
    func makeDirectories() throws(CLIError) {
        for path in directories {
            do { try createDirectories(path) } catch {
                throw CLIError(
                    .general, "cannot create the bind mount source `\(path)`: \(errorText(errno))")
            }
        }
    }
}

extension ProjectPlan.GivenFile {
    /// - Returns: false while something has it.
    func remove(_ client: Client) async throws -> Bool {
        do {
            _ = try await client.send(kind == .secret ? SecretAPI.delete : ConfigAPI.delete, name)
            return true
        } catch let error as CLIError where [.notFound, .conflict].contains(error.exit) {
            return error.exit == .notFound
        }
    }
}
