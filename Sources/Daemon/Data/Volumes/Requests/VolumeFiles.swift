// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
package import Model
package import Replication
internal import Sessions
package import Store

/// The files in volumes, on whichever node they are.
extension VolumeTransfers {
    private static let fileLimit = Duration.seconds(20)

    /// - Parameter path: of a directory or file, from the volume's root.
    package func volumeFiles(_ key: ObjectKey, _ path: String) async throws -> VolumeFilesView {
        let node = try await volumeHome(key)
        guard let files = try await ask(.listFiles(key, path: path), of: node, about: key).files else {
            throw Problem(.internal, "node `\(node.name)` returned no file list")
        }
        return files
    }

    package func volumeFile(_ key: ObjectKey, _ path: String) async throws -> VolumeFileContent {
        let node = try await volumeHome(key)
        guard let file = try await ask(.readVolumeFile(key, path: path), of: node, about: key).file else {
            throw Problem(.internal, "node `\(node.name)` returned no file")
        }
        return file
    }

    package func deleteVolumeFile(_ key: ObjectKey, _ path: String) async throws {
        try await backend.permit(toOverwrite: key)
        _ = try await ask(.deleteVolumeFile(key, path: path), of: try await volumeHome(key), about: key)
    }

    /// - Parameter upload: a file of this node with the content; nil for an empty file.
    package func putVolumeFile(_ key: ObjectKey, _ path: String, from upload: String?, if condition: Precondition)
        async throws
    {
        try await backend.permit(toOverwrite: key)
        let node = try await volumeHome(key)
        let session: any ContainerSession =
            node.id == backend.identity.id
            ? try await local.putFile(key, path, if: condition)
            : try await RemoteSession.open(
                VolumeCall.putVolumeFile(key, path: path, condition: condition), on: node, of: "volume `\(key)`",
                backend.calls)
        try await session.closing {
            let source: StoredFile? = if let upload { try await StoredFile.open(upload) } else { nil }
            while var rest = try await source?.next()?[...] {
                while !rest.isEmpty {
                    try Task.checkCancellation()
                    rest = rest.dropFirst(try await session.write(Array(rest), within: Self.fileLimit))
                }
            }
            try await session.endInput()
            guard try await session.read() == .ended(code: 0) else {
                throw Problem(
                    .conflict, "node `\(node.name)` did not confirm the upload", hint: "upload the file again")
            }
        }
    }

    private func ask(_ call: VolumeCall, of node: NodeRow, about key: ObjectKey) async throws -> VolumeCall.Answer {
        do { return try await backend.calls.ask(call, ofAny: node, deadline: Self.fileLimit) } catch let error
            as PeerError
        {
            throw Problem(
                .runtimeUnavailable,
                "node `\(node.name)`, which has volume `\(key)`, is not responding: \(error.message)",
                hint: "run `hivemind node ls` to check the nodes"
            ).because(error)
        }
    }
}

extension NodeCalls {
    /// The `DirectoryListing` of the guard against shared writes.
    @Sendable package func listDirectory(in volume: ObjectKey?, at path: String, on node: NodeRow, deadline: Duration)
        async throws -> [VolumeFileView]
    {
        let call: VolumeCall = volume.map { .listFiles($0, path: path) } ?? .listHostFiles(path: path)
        return try await ask(call, ofAny: node, deadline: deadline).files?.items ?? []
    }
}
