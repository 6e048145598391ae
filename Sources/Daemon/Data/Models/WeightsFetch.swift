// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPClient
internal import Model
internal import Orchestrator
internal import Store
internal import Synchronization

/// Brings the files of a model into a volume, from volumes that have them or from its hub: what is there and right stays, what broke
/// off goes on.
struct WeightsFetch: Sendable {
    /// Files at the same time.
    private static let filesAtOnce = 3
    /// So often in a row without a new byte.
    static let triesMax = 8
    private static let pauseSecondsMax = 60
    /// Longer wishes of a hub than this are not waited for.
    static let patienceSeconds = 900

    let source: WeightsSource
    let token: Secret?
    let hub: HubClient
    let folder: WeightsFolder
    /// Name of this one, for messages.
    let node: String
    /// Told of bytes that are there; they may become fewer. The second says whether they came now.
    let count: @Sendable (Int64, Bool) -> Void
    /// What volumes have, by the path it gets here; the best first.
    var copies: [String: [WeightsCopy]] = [:]
    /// Else what no volume has is a fault.
    var asksHub = true
    /// Nil where nobody else wants the same.
    var sharing: WeightsSharing?
    /// Told how much the disk still has to take for these files, or nil when that goes on as it did.
    var coming: @Sendable (Int64?) -> WeightsDesk.Coming = { WeightsDesk.Coming(own: $0 ?? 0, others: 0) }
    var pause: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }
    /// Told why nothing is asked of the hub now, and for how long.
    var waiting: @Sendable (Reason, Duration) -> Void = { _, _ in }
    /// What is not larger comes by one connection.
    var spanBytes: Int64 = 64 << 20
    /// After so many the disk is looked at again: others write there, too.
    var lookBytes: Int64 = 256 << 20
    /// Nil for that of the volume.
    var room: (@Sendable () async throws -> DiskRoom?)?

    private let unseen = Unseen()

    /// Bytes that came since the disk was looked at.
    private final class Unseen: Sendable {
        let bytes = Mutex<Int64>(0)
    }

    /// - Throws: `HubFault`, `DamagedCopy`, `Problem` for the disk. What came stays for another try, unless there is no use in one
    ///   or the disk filled meanwhile.
    func run(_ files: [WeightsFile]) async throws {
        let present = try await folder.sizes(of: files)
        if present.isEmpty { try await folder.markNew() }
        // Refused here, it has taken nothing: what an earlier try left stays.
        let missing = try await lacking(files, present)
        do { try await bring(missing) } catch {
            let isFinal: Bool = (error as? HubFault)?.isFinal == true
            let isFull: Bool = error.hasCode(.noSpace)
            if isFinal || isFull { try await folder.giveUp(files) }
            throw error
        }
        try await folder.removeParts()
    }

    /// Those that are not there, or damaged.
    /// - Throws: `noSpace` when they do not fit.
    private func lacking(_ files: [WeightsFile], _ present: [String: Int64]) async throws -> [WeightsFile] {
        let steps = WeightsPlan.missing(files, present: present)
        var missing: [WeightsFile] = []
        for case .fetch(let file) in steps { missing.append(file) }
        // Said before all that is there is read.
        try await checkRoom(for: missing)
        for case .check(let file) in steps {
            var read: Int64 = 0
            let isWhole = try await folder.isWhole(file) { bytes in
                read += Int64(bytes)
                count(Int64(bytes), false)
            }
            if isWhole { continue }
            count(-read, false)
            missing.append(file)
            try await checkRoom(for: missing)
        }
        return missing
    }

    private func bring(_ missing: [WeightsFile]) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            var rest = missing[...]
            for _ in 0..<Self.filesAtOnce {
                if let file = rest.popFirst() { group.addTask { try await fetch(file) } }
            }
            while try await group.next() != nil {
                if let file = rest.popFirst() { group.addTask { try await fetch(file) } }
            }
        }
    }

    // MARK: - The disk

    private func checkRoom(for files: [WeightsFile]) async throws {
        let there = try await folder.partBytes()
        let bytes = max(0, files.reduce(0) { $0 + $1.sizeBytes } - there)
        let others = coming(bytes).others
        guard bytes > 0, let refusal = try await refusal(of: bytes, besides: others) else { return }
        // Others may have the room at once.
        _ = coming(0)
        throw refusal
    }

    /// Called for bytes that came.
    /// - Throws: `noSpace` when the rest does not fit any more.
    func look(after bytes: Int64) async throws {
        let isDue = unseen.bytes.withLock { unseen in
            unseen += bytes
            guard unseen >= lookBytes else { return false }
            unseen = 0
            return true
        }
        guard isDue else { return }
        let rest = coming(nil).own
        guard rest > 0, let refusal = try await refusal(of: rest, upTo: WeightsPlan.stopPercent) else { return }
        throw refusal
    }

    private func refusal(
        of bytes: Int64, besides others: Int64 = 0, upTo percent: Int64 = WeightsPlan.fullPercent
    ) async throws -> Problem? {
        let found: DiskRoom? = if let room { try await room() } else { try await folder.room() }
        guard let found else { return nil }
        return WeightsPlan.Room(
            node: NodeID(""), name: node, freeBytes: max(0, found.freeBytes - others), totalBytes: found.totalBytes
        ).refusal(of: bytes, upTo: percent)
    }

    // MARK: - Files

    private func fetch(_ file: WeightsFile) async throws {
        let part = try await folder.part(of: file)
        count(part.count, false)
        if try await copy(part) { return try await part.finish() }
        guard let sharing, sharing.isWorthwhile(file) else { return try await receiveRight(part) }
        if try await share(part, sharing) { return try await part.finish() }
        defer { sharing.desk.endFetching(file, from: source.endpoint) }
        try await receiveRight(part)
    }

    /// From the hub, until it has its name.
    private func receiveRight(_ part: WeightsPart) async throws {
        var isOld = part.count > 0
        while true {
            try await receive(part)
            if part.isRight { return try await part.finish() }
            try await restart(part)
            guard isOld else {
                throw HubFault(
                    kind: .wrong,
                    message: "the digest of the downloaded file `\(part.file.path)` does not match the hub's file list",
                    hint: "try again later; the model may be corrupt on the hub")
            }
            // What an earlier try left may be what is wrong.
            isOld = false
        }
    }

    func restart(_ part: WeightsPart) async throws {
        count(-part.count, false)
        try await part.restart()
    }

    /// All that is missing of a file.
    private func receive(_ part: WeightsPart) async throws {
        if try await receiveSpans(part) { return }
        // A hub that begins again each time gains nothing.
        var (tries, furthest) = (0, part.count)
        // Where an answer came to its end too early. Once, that may be a connection that broke unnoticed.
        var ended: Int64?
        while part.count < part.file.sizeBytes {
            do {
                let before: Int64 = part.count
                let head: HubFileHead = try await receiveMore(part)
                guard part.count < part.file.sizeBytes else { return }
                if head.status == 200, ended == part.count { throw Self.truncated(part.file, part.count) }
                ended = part.count
                guard before < part.count, head.announces(before..<part.count) else {
                    throw Self.short(part.file, part.count)
                }
                if part.count > furthest { tries = 0 }
                furthest = max(furthest, part.count)
            } catch let fault as HubFault where fault.isTransient {
                if fault.kind == .range, ended == part.count { throw Self.truncated(part.file, part.count) }
                tries = part.count > furthest ? 1 : tries + 1
                furthest = max(furthest, part.count)
                guard tries < Self.triesMax, fault.retryAfterSeconds ?? 0 <= Self.patienceSeconds else { throw fault }
                if fault.kind == .range { try await restart(part) }
                try await rest(after: tries, fault)
            }
        }
    }

    func rest(after tries: Int, _ fault: HubFault) async throws {
        let time = Self.pause(after: tries, wish: fault.retryAfterSeconds)
        waiting(Reason(.waiting, "waiting to retry: \(fault.message)"), time)
        try await pause(time)
    }

    /// 1 s, doubling, or as long as the hub wishes.
    static func pause(after tries: Int, wish: Int?) -> Duration {
        .seconds(max(min(1 << min(max(tries, 1) - 1, 6), pauseSecondsMax), wish ?? 0))
    }

    /// One answer of the hub, to its end. That need not be the end of the file.
    private func receiveMore(_ part: WeightsPart) async throws -> HubFileHead {
        let file = part.file
        let stream = try await hub.open(file, of: source, at: part.count..<file.sizeBytes, token: token)
        if stream.status == 200, part.count > 0 {
            // It gives no parts.
            try await restart(part)
        }
        do {
            for try await bytes in stream.body {
                try Task.checkCancellation()
                guard part.count + Int64(bytes.count) <= file.sizeBytes else {
                    throw HubFault(
                        kind: .wrong,
                        message: "the download of `\(file.path)` is larger than the hub's file list specifies",
                        hint: "try again later; the model may have changed on the hub")
                }
                try await part.write(bytes)
                count(Int64(bytes.count), true)
                try await look(after: Int64(bytes.count))
            }
        } catch { throw HubClient.fault(error, at: stream.url) }
        return HubFileHead(stream)
    }

    /// The file ends there at the hub: no other try brings more.
    static func truncated(_ file: WeightsFile, _ count: Int64) -> HubFault {
        HubFault(
            kind: .wrong, message: "the hub has only \(count) of \(file.sizeBytes) bytes of `\(file.path)`",
            hint: "use another hub or revision: the model is corrupt on this hub")
    }

    static func short(_ file: WeightsFile, _ count: Int64) -> HubFault {
        HubFault(
            kind: .unreachable, message: "received only \(count) of \(file.sizeBytes) bytes of `\(file.path)`",
            hint: "try again later", isTransient: true)
    }
}
