// SPDX-License-Identifier: Apache-2.0

/// Receives the next version of a group of volumes. Until `commit`, the previous version stays intact.
///
/// All calls block. `@unchecked Sendable`: its owner makes one call at a time.
package final class DeltaReceiver: @unchecked Sendable {
    package let bases: [CopyState]
    private let store: CopyStore
    private let version: String
    private let copies: [StoredCopy]
    private var reader: ByteReader = ByteReader()
    private var position: Int = 0

    package init(_ ids: [String], version: String, store: CopyStore) throws {
        self.store = store
        self.version = version
        copies = try ids.map { try StoredCopy($0, in: store) }
        bases = copies.map(\.base)
    }

    package func feed(_ chunk: [UInt8]) throws {
        var hasSpace: Bool = false
        try reader.feed(chunk) { record in
            if case .volume(let next) = record { return position = next }
            guard copies.indices.contains(position) else { throw DeltaError.damaged }
            // Applying a journal can take as much space again.
            if !hasSpace, case .data = record {
                try copies[position].directory.requireSpace(copies.reduce(2 * chunk.count) { $0 + $1.journalBytes })
                hasSpace = true
            }
            try copies[position].receive(record, version: version)
        }
    }

    package func commit() throws {
        guard reader.rest.isEmpty else { throw DeltaError.damaged }
        try store.commit(try copies.compactMap { try $0.seal() })
    }

    /// Applies the journals after a commit, or frees the space of a failed transfer.
    package func settle() throws { for base in bases { _ = try StoredCopy(base.id, in: store) } }
}
