// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Sends the changes of a group of volumes: `precopy` while the apps run, `capture` while they are frozen, then `finish`.
///
/// All calls block. `@unchecked Sendable`: its owner makes one call at a time.
package final class DeltaSender: @unchecked Sendable {
    private let volumes: [VolumeDiff]
    private let writer: DeltaWriter
    private let send: @Sendable ([UInt8]) throws -> Void
    private let check: @Sendable () throws -> Void
    private var spool: OpenFile?

    /// - Parameter check: throws to cancel the work.
    package init(
        _ sources: [(path: String, base: CopyState)], store: CopyStore, check: @escaping @Sendable () throws -> Void,
        send: @escaping @Sendable ([UInt8]) throws -> Void
    ) throws {
        let writer: DeltaWriter = DeltaWriter(sink: send)
        (self.writer, self.send, self.check) = (writer, send, check)
        volumes = try sources.enumerated().map { position, source in
            try VolumeDiff(
                path: source.path, position: position, base: source.base,
                work: try store.directory(.indexes, source.base.id), writer: writer)
        }
        for volume in volumes { volume.check = check }
    }

    package var usesReflinks: Bool { volumes.contains { !$0.clones.isEmpty } }

    /// - Returns: false if the standby's copy is still current, so that no freeze is needed.
    package func precopy() throws -> Bool {
        // Each pass leaves less for the freeze.
        for _ in 1...3 {
            let start: ContinuousClock.Instant = .now
            for volume in volumes { try volume.pass(isFrozen: false) }
            guard volumes.contains(where: \.hasChanges) else { return false }
            if ContinuousClock.now - start < .milliseconds(500) { break }
        }
        return true
    }

    /// Saves the last changes on the local disk, so that the freeze never waits for the network. It can be repeated.
    package func capture(within limit: Duration) throws {
        guard let file = try spool ?? volumes.first?.work.createTemporary() else { return }
        let end: ContinuousClock.Instant = .now + limit
        var size: Int = try file.status().size
        spool = file
        writer.sink = { chunk in
            try file.requireSpace(chunk.count)
            try file.write(chunk[...], at: size)
            size += chunk.count
        }
        for volume in volumes {
            volume.check = { [check] in
                try check()
                guard ContinuousClock.now > end else { return }
                throw DeltaError(
                    .deadlineExceeded,
                    "the changed files cannot be read within a freeze of \(limit.components.seconds) s",
                    hint: "put the data directory on XFS or Btrfs, which copy large files instantly")
            }
            try volume.pass(isFrozen: true)
            volume.check = check
        }
    }

    package func finish(as name: String) throws {
        try spool?.forEachChunk(send)
        writer.sink = send
        for volume in volumes { try volume.finish(as: name) }
        try writer.flush()
    }
}
