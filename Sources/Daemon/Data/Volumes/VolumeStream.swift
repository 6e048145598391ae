// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Sessions
package import Store
internal import Synchronization

/// Carries all files of a volume, mostly of another node, into a directory here.
package struct VolumeStream: Sendable {
    /// When nothing has come for so long, nothing will.
    package static let silenceMax = Duration.seconds(300)
    private static let inputLimit = Duration.seconds(20)
    private static let textBytesMax = 4_096

    /// A file that became shorter while it was read makes the whole not fit together: then all is read again.
    private static let tries = 3

    package let local: NodeVolumes

    package init(local: NodeVolumes) {
        self.local = local
    }

    /// Copies one instant of the volume. Without a freeze, programs may change a file or two, but not shorten it each time.
    /// - Parameter directory: an empty one, for each try.
    func clone(
        _ key: ObjectKey, from node: NodeRow, freeze: Bool?, into directory: @Sendable () async throws -> String,
        count: @escaping @Sendable (Int) -> Void
    ) async throws {
        for last in 1...Self.tries {
            let target: String = try await directory()
            let source: any ContainerSession =
                node.id == local.own
                ? try await local.snapshots.stream(key, freeze: freeze)
                : try await RemoteSession(VolumeCall.backups(.stream(key, freeze: freeze)), on: node, local.calls)
            do {
                return try await Self.unpack(
                    key, source, from: "node `\(node.name)`", into: target, local.runtime, count: count)
            } catch let unread as Unread {
                if last == Self.tries { throw unread.problem }
            }
        }
    }

    /// What a source says of its files, not a fault of the way or of this node.
    struct Unread: Error { var problem: Problem }

    /// - Parameter count: told of bytes as they are written.
    /// - Throws: a `Problem` that says which side failed.
    package func copy(
        _ key: ObjectKey, _ purpose: FilePurpose, from node: NodeRow, into directory: String,
        count: @escaping @Sendable (Int) -> Void
    ) async throws {
        let source: any ContainerSession =
            node.id == local.own
            ? try await local.openVolume(key, purpose)
            : try await RemoteSession(VolumeCall.openVolume(key, purpose), on: node, local.calls)
        try await Self.unpack(
            key, source, from: "node `\(node.name)`", into: directory, local.runtime, isFirst: purpose == .copy,
            count: count)
    }

    /// Like `pour`, into a directory of this node.
    static func unpack(
        _ key: ObjectKey, _ source: any ContainerSession, from origin: String, into directory: String,
        _ runtime: any Runtime, complaint: String? = nil, isFirst: Bool = false,
        count: @escaping @Sendable (Int) -> Void
    ) async throws {
        let sink: any ContainerSession
        do { sink = try await runtime.openFiles(of: key, below: directory, .write) } catch {
            await source.close()
            throw error
        }
        try await pour(key, source, from: origin, into: sink, complaint: complaint, isFirst: isFirst, count: count)
    }

    /// All that one session gives goes into another one. Both are closed afterwards.
    /// - Parameters:
    ///   - origin: where it comes from, for people.
    ///   - complaint: stands before what the one that takes it complains of.
    ///   - isFirst: another copy makes good what changes meanwhile.
    /// - Returns: what the one that took it says.
    @discardableResult
    static func pour(
        _ key: ObjectKey, _ source: any ContainerSession, from origin: String, into sink: any ContainerSession,
        complaint: String? = nil, isFirst: Bool = false, count: @escaping @Sendable (Int) -> Void
    ) async throws -> Outcome {
        let complaint = complaint ?? "cannot write the files of volume `\(key)`"
        let traffic = Traffic()
        let result: Result<Outcome, any Error> = await Result.catching {
            try await withThrowingTaskGroup(of: Outcome?.self) { group -> Outcome in
                defer { group.cancelAll() }
                group.addTask {
                    try await pass(key, source, to: sink, from: origin, complaint, isFirst: isFirst) { bytes in
                        traffic.note()
                        count(bytes)
                    }
                }
                group.addTask {
                    // A read that waits for a disk that is silent ends with its session, also when the copy is broken off.
                    while traffic.silence < silenceMax, !Task.isCancelled {
                        try? await Task.sleep(for: .seconds(5))
                    }
                    await source.close()
                    await sink.close()
                    return nil
                }
                if let outcome = try await group.next() ?? nil { return outcome }
                try Task.checkCancellation()
                throw Problem(
                    .timeout, "received no data from \(origin) for \(silenceMax.components.seconds) s",
                    hint: "check the disk at the source and the network connection to it")
            }
        }
        await source.close()
        await sink.close()
        return try result.get()
    }

    private static func pass(
        _ key: ObjectKey, _ source: any ContainerSession, to sink: any ContainerSession, from origin: String,
        _ complaint: String, isFirst: Bool, count: @Sendable (Int) -> Void
    ) async throws -> Outcome {
        let end = End()
        async let written = end.outcome(of: sink)
        var text: [UInt8] = [], code = 1
        do {
            reading: while let output = try await source.read() {
                switch output {
                case .output(let bytes):
                    var rest = bytes[...]
                    while !rest.isEmpty {
                        try Task.checkCancellation()
                        rest = rest.dropFirst(try await sink.write(Array(rest), within: inputLimit))
                    }
                    count(bytes.count)
                    // A disk that is full needs no more.
                    if end.isOver.load(ordering: .relaxed) { break reading }
                case .errorOutput(let bytes): text += bytes.prefix(max(0, textBytesMax - text.count))
                case .ended(let ended): code = ended
                }
            }
            try await sink.endInput()
        } catch {
            // Else it would wait for the rest.
            await sink.close()
            throw error
        }
        let outcome = try await written
        // A file that changes while it is read is read again by the second pass. What is cut off has no end, and the sink says so.
        if code != 0, !text.isEmpty, !isFirst || outcome.code != 0 {
            throw Unread(
                problem: Problem(.conflict, "cannot read volume `\(key)` from \(origin): \(line(text))"))
        }
        guard outcome.code == 0 else { throw Problem(.conflict, "\(complaint): \(outcome.text)") }
        guard code == 0 || isFirst else {
            throw Unread(problem: Problem(.conflict, "\(origin) did not confirm that it sent all of volume `\(key)`"))
        }
        return outcome
    }

    package struct Outcome: Sendable {
        package var code: Int
        package var text: String
        /// What came out that was no error.
        package var output = ""
    }

    /// When something came last.
    package final class Traffic: Sendable {
        private let heard = Mutex(ContinuousClock.now)

        package init() {}

        package var silence: Duration { heard.withLock { ContinuousClock.now - $0 } }

        package func note() { heard.withLock { $0 = ContinuousClock.now } }
    }

    /// Of the side that writes, which may come before that of the other.
    private final class End: Sendable {
        let isOver = Atomic(false)

        func outcome(of session: any ContainerSession) async throws -> Outcome {
            defer { isOver.store(true, ordering: .relaxed) }
            return try await VolumeStream.outcome(of: session)
        }
    }

    /// How a session ended that has little to say.
    package static func outcome(of session: any ContainerSession) async throws -> Outcome {
        var text: [UInt8] = [], said: [UInt8] = []
        while let output = try await session.read() {
            switch output {
            case .output(let bytes): said += bytes.prefix(max(0, textBytesMax - said.count))
            case .errorOutput(let bytes): text += bytes.prefix(max(0, textBytesMax - text.count))
            case .ended(let code): return Outcome(code: code, text: line(text), output: line(said))
            }
        }
        return Outcome(code: 1, text: line(text))
    }

    private static func line(_ bytes: [UInt8]) -> String {
        String(decoding: bytes, as: UTF8.self).split(separator: "\n").joined(separator: "; ")
    }
}
