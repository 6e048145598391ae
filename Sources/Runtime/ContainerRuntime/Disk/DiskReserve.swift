// SPDX-License-Identifier: Apache-2.0
internal import Logging
package import Model
internal import Programs
internal import Workers

/// Lets the node work on a full disk. It pauses the containers that fill the disk, lends a part of its reserve for a few
/// seconds, takes back what is left, and resumes them. Without the pause, they would take the space first.
package actor DiskReserve {
    /// Pauses or resumes a container. Returns false if that changed nothing, as for one that a user has paused.
    typealias Pause = @Sendable (ContainerID, _ paused: Bool) async throws -> Bool

    package enum Purpose: Sendable {
        /// The state, or the removal of a container.
        case recovery
        /// The Raft log, which needs a whole segment.
        case log
        /// An app that crashes again and again must not use up the reserve, so starts leave half of it.
        case start
    }

    private static let loanTime: Duration = .seconds(3)
    private static let loanBytes: Int64 = 4 << 20
    private static let segmentBytes: Int64 = 20 << 20
    /// The reserve is filled only while the node takes changes.
    private static let refillBytes: Int64 = (256 << 20) + ReserveFile.bytesMax
    /// Smaller changes of the free space are not worth reading the counters of all processes.
    private static let sampleBytes: Int64 = 8 << 20

    private let file: ReserveFile
    private let groups: ContainerGroups
    private let pause: Pause
    private let log: Logger
    /// Loans and returns wait for containerd, and must not overlap.
    private let turns: FairSlots = FairSlots(
        limits: FairQueue.Limits(slots: 1, slotsPerShare: 1, waitingPerShare: .max, waiting: .max))
    private var estimate: DiskWriters = DiskWriters()
    private(set) var paused: Set<ContainerID> = []
    private var loanEnd: ContinuousClock.Instant?

    init(dataDirectory: String, groups: ContainerGroups, log: Logger, pause: @escaping Pause) {
        (file, self.groups, self.log, self.pause) = (ReserveFile(directory: dataDirectory), groups, log, pause)
    }

    /// About how many bytes each task has added to the disk.
    package var usage: [TaskID: Int64] { estimate.bytes }

    /// Call it every second. It ends a loan, watches who fills the disk, and refills the reserve.
    package func tend() async {
        if let loanEnd, loanEnd <= .now { await endLoan() }
        let (free, size): (Int64, Int64) = await Blocking.run { [file] in (file.freeBytes, file.bytes) }
        if estimate.freeBytes.map({ abs(free + size - $0) >= Self.sampleBytes }) ?? true { await sample() }
        guard size < ReserveFile.bytesMax, free >= Self.refillBytes, loanEnd == nil else { return }
        await Blocking.runLong { [file] in _ = file.grow(to: ReserveFile.bytesMax) }
    }

    /// Does nothing unless the disk is full.
    package func lend(for purpose: Purpose) async {
        let wanted: Int64 = purpose == .log ? Self.segmentBytes : Self.loanBytes
        guard loanEnd != nil || file.freeBytes < 2 * wanted, let turn = try? await turns.take(for: "", within: nil)
        else { return }
        defer { turn.release() }
        defer { if loanEnd != nil { loanEnd = .now + Self.loanTime } }
        let (hasRoom, size): (Bool, Int64) = await Blocking.runLong { [file] in
            (file.hasRoom(for: wanted * 3 / 4), file.bytes)
        }
        let left: Int64 = max(size - wanted, purpose == .start ? ReserveFile.bytesMax / 2 : 0)
        guard !hasRoom, left < size else { return }
        loanEnd = .now + Self.loanTime
        await sample()
        for group in groups.running(nil) where estimate.writers.contains(group.task) {
            if (try? await pause(group.container, true)) == true { paused.insert(group.container) }
        }
        await Blocking.runLong { [file] in file.shrink(to: left) }
        log.warning(
            "the disk is full; using the node's reserve",
            metadata: ["paused": "\(paused.sorted().map(\.raw).joined(separator: ","))", "left": "\(left)"])
    }

    /// Call it before anything else signals, pauses or resumes the container.
    func release(_ container: ContainerID) async {
        // A loan that is just starting may be about to pause it.
        guard loanEnd != nil else { return }
        await endLoan(ifPaused: container)
    }

    func endLoan(ifPaused container: ContainerID? = nil) async {
        // The containers must resume also when the caller is cancelled.
        await Task { [self] in
            guard let turn = try? await turns.take(for: "", within: nil) else { return }
            defer { turn.release() }
            guard loanEnd != nil, container.map(paused.contains) ?? true else { return }
            await Blocking.runLong { [file] in _ = file.grow(to: ReserveFile.bytesMax) }
            for container in paused {
                // The next round tries again.
                if (try? await pause(container, false)) != nil { paused.remove(container) }
            }
            loanEnd = paused.isEmpty ? nil : .now
        }.value
    }

    private func sample() async {
        let (free, size, written): (Int64, Int64, [ContainerID: Int64]) = await Blocking.run { [file, groups] in
            var written: [ContainerID: Int64] = [:]
            for group in groups.running(nil) {
                // The count of a process includes the children that it has waited for.
                let counts: [Int64] = group.processes.compactMap {
                    number(after: "write_bytes:", in: readText("/proc/\($0)/io"))
                }
                written[group.container] = counts.reduce(0, +)
            }
            return (file.freeBytes, file.bytes, written)
        }
        estimate.sample(freeBytes: free + size, written: written, isFull: free < Self.segmentBytes)
    }
}
