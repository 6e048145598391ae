// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Replication
internal import VolumeData

/// What is in volumes, on whichever node they are.
extension NodeBackend {
    private static let listLimit = Duration.seconds(20)

    /// - Parameter path: of a directory or file, from the volume's root.
    package func volumeFiles(_ key: ObjectKey, _ path: String) async throws -> VolumeFilesView {
        let node = try await volumeHome(key)
        do {
            let answer = try await calls.ask(
                VolumeCall.listFiles(key, path: path), ofAny: node, deadline: Self.listLimit)
            guard let files = answer.files else {
                throw Problem(.internal, "node `\(node.name)` returned no file list")
            }
            return files
        } catch let error as PeerError {
            throw Problem(
                .runtimeUnavailable,
                "node `\(node.name)`, which has volume `\(key)`, is not responding: \(error.message)",
                hint: "run `hivemind node ls` to check the nodes"
            ).because(error)
        }
    }
}
