// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Workers

extension Runtime {
    /// Opens the files of a volume or of its copy, within the share of the volume's namespace.
    func openFiles(of key: ObjectKey, below directory: String, _ purpose: FilePurpose, sparse: Bool = false)
        async throws -> any ContainerSession
    {
        try await Worker.$share.withValue(key.namespace) {
            try await openFiles(below: directory, purpose, sparse: sparse)
        }
    }
}
