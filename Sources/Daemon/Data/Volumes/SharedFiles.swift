// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model
internal import Workers

extension Runtime {
    /// Opens the files of a volume or of its copy, within the share of the volume's namespace.
    func openFiles(of key: ObjectKey, below directory: String, _ purpose: FilePurpose)
        async throws -> any ContainerSession
    {
        try await Worker.$share.withValue(key.namespace) {
            try await openFiles(below: directory, purpose, sparse: true)
        }
    }

    /// A session that writes the files of a volume into an empty directory. Without `filling`, it takes a tar stream.
    func fill(_ directory: String, of key: ObjectKey, with filling: Filling?) async throws -> any ContainerSession {
        guard let filling else { return try await openFiles(of: key, below: directory, .write) }
        return VolumeWork { _ in
            try await filling(directory)
            return nil
        }
    }
}

/// Writes files into an empty directory.
typealias Filling = @Sendable (String) async throws -> Void

extension VolumeDriver {
    /// Measures one volume of a namespace at a time, because the daemon itself reads every directory.
    func usedBytesInTurn(_ key: ObjectKey) async throws -> Int64? {
        // A disk that hangs keeps its slot, and must not stop the backups of other volumes.
        let slot = try? await NodeVolumes.walks.take(for: key.namespace, within: .seconds(60))
        defer { slot?.release() }
        try Task.checkCancellation()
        return try await usedBytes(key)
    }
}
