// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Logging
internal import Model
internal import Programs
internal import Store
internal import Synchronization

/// Audit records that wait on this node's disk until the cluster takes writes: one JSON object a line.
final class PendingActs: Sendable {
    struct Entry: Codable, Sendable {
        /// The request id of its command.
        var id: String
        var act: Act
    }

    static let entriesMax = 10_000

    /// Nil keeps the entries in memory only.
    private let path: String?
    private let log: Logger
    private let entries: Mutex<[Entry]>
    /// Held while the file changes, always on a thread of its own.
    private let file = Mutex<Void>(())

    init(path: String?, log: Logger) {
        self.path = path
        self.log = log
        let lines = path.flatMap { fileContents($0) }?.split(separator: 10) ?? []
        // A crash can leave a partial last line. Its request got no reply.
        entries = Mutex(lines.compactMap { try? JSON.decodeExact(Entry.self, from: Data($0)) })
    }

    func append(_ entry: Entry) async {
        await Thread.value { [self] in
            file.withLock { _ in
                do {
                    guard entries.withLock({ $0.count }) < Self.entriesMax else {
                        throw Problem(.busy, "\(Self.entriesMax) audit records are already waiting to be stored")
                    }
                    entries.withLock { $0.append(entry) }
                    if let path { try Self.append(Self.lines([entry]), to: path) }
                } catch {
                    let act = entry.act
                    log.error(
                        "cannot save audit record",
                        metadata: [
                            "actor": "\(act.actor)", "action": "\(act.what) \(act.kind) \(act.namespace)/\(act.name)",
                            "error": "\(error)",
                        ])
                }
            }
        }
    }

    /// Offers the entries in order, until `store` returns false, and forgets those that it took.
    func drain(_ store: (Entry) async -> Bool) async {
        var count = 0
        for entry in entries.withLock({ $0 }) {
            guard await store(entry) else { break }
            count += 1
        }
        guard count > 0 else { return }
        await Thread.value { [self, count] in
            file.withLock { _ in
                let rest = entries.withLock { entries in
                    entries.removeFirst(count)
                    return entries
                }
                guard let path else { return }
                do {
                    guard rest.isEmpty else { return try replaceFile(path, with: Self.lines(rest)) }
                    guard unlink(path) == 0 else { throw Self.failure(path) }
                } catch {
                    log.warning("cannot delete the local copy of stored audit records", metadata: ["error": "\(error)"])
                }
            }
        }
    }

    private static func lines(_ entries: [Entry]) throws -> [UInt8] {
        // The line end comes first, so that a partial line cannot spoil the next one.
        try entries.flatMap { [10] + Array(try JSON.encodeExact($0)) }
    }

    private static func append(_ bytes: [UInt8], to path: String) throws {
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_APPEND, 0o600)
        guard file >= 0 else { throw failure(path) }
        defer { close(file) }
        guard writeAll(bytes, to: file), fsync(file) == 0 else { throw failure(path) }
    }

    private static func failure(_ path: String) -> Problem {
        Problem(.internal, "cannot write `\(path)`: \(errorText(errno))")
    }
}
