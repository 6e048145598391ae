// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
public import HopsModel
public import HopsStorage
internal import Synchronization

/// The online store in Valkey: one hash for each group.
///
/// The hash also holds the ID of the last commit that was loaded. Whatever loses or rolls back the rows does the same
/// to that ID, so the store notices and loads them again.
public final class ValkeyOnlineStore: OnlineStore {
    // A connection is either in the pool or used by one thread.
    private struct Idle: @unchecked Sendable { let connection: ValkeyConnection }

    private let url: ServiceURL
    private let seconds: Int
    private let project: String
    /// Has an empty file for each hash that could not be deleted because Valkey was down.
    private let pendingDrops: String?
    private let pool = Mutex<[Idle]>([])

    /// The online store that HOPS_ONLINE_STORE chooses, or else `setting`. Nil stands for SQLite.
    public static func configured(setting: String? = nil, project: String, directory: String?) throws
        -> ValkeyOnlineStore?
    {
        guard let text = environmentValue("HOPS_ONLINE_STORE") ?? setting, text != "sqlite" else { return nil }
        return try ValkeyOnlineStore(url: text, project: project, directory: directory)
    }

    /// Connects on first use.
    /// - Parameter directory: the directory of the project; nil in a process that only reads.
    public init(url text: String, project: String, directory: String?) throws {
        var url = try ServiceURL(parsing: text, of: "address of the online store")
        guard ["valkey", "redis"].contains(url.scheme), url.parameters.isEmpty,
            url.path.isEmpty || UInt16(url.path) != nil
        else {
            throw HopsError(
                .invalid, "invalid address of the online store",
                hint: "write `sqlite` or valkey://[USER@]HOST[:PORT][/DATABASE]; TLS is not supported")
        }
        let stored = try environmentValue("HOPS_ONLINE_PASSWORD_FILE").map { try Files.userText($0).trimmed }
        url.password = url.password ?? environmentValue("HOPS_ONLINE_PASSWORD") ?? stored
        seconds = Int(max(1, try parseSeconds(environmentValue("HOPS_ONLINE_TIMEOUT") ?? "10s")))
        (self.url, self.project, pendingDrops) = (url, project, directory.map { $0 + "/online-drops" })
    }

    public func lastCommit(of group: FeatureGroup) throws -> Int64 { try readWithCommit(group, keys: []).commit ?? 0 }

    /// Reads rows and the last loaded commit in one step. The commit is nil if the group is empty, lost or still loading.
    public func readWithCommit(_ group: FeatureGroup, keys: [String]) throws -> (commit: Int64?, rows: [OnlineRow?]) {
        let values = try withConnection { try $0.call(Command(["HMGET", hash(group), "commit"] + keys)) }.list
        guard values.count == keys.count + 1 else { throw HopsError(.failed, "Valkey sent an incomplete reply") }
        return (values[0].integer, try zip(keys, values.dropFirst()).map { try Self.row($0, $1) })
    }

    /// Readers see rows as they arrive. A load that fails leaves the commit ID unchanged, so it is repeated.
    public func load(
        _ group: FeatureGroup, commit: Int64?, replacing: Bool, rows: ((OnlineRow) throws -> Void) throws -> Void
    ) throws {
        let token = String(Files.randomName().prefix(8))
        func script(_ source: String, _ arguments: String...) -> Command {
            Command(["EVAL", source, "1", hash(group)] + arguments)
        }
        try withConnection { connection in
            try finishDrops(connection)
            let hadRows = try commit != nil && connection.call(script(ValkeyScripts.begin, token)).integer != 0
            let empty = script(ValkeyScripts.write, replacing ? "1" : "0")
            var (batch, unanswered) = (empty, 0)
            try rows { row in
                batch.add(row.key)
                batch.add(Self.header(row) + token, followedBy: row.json)
                batch.add(Self.expiry(of: row, in: group))
                // Short scripts keep the server responsive for readers.
                guard batch.count > 750 || batch.body.count > 1 << 20 else { return }
                try connection.send(batch)
                batch = empty
                if unanswered < 8 { unanswered += 1 } else { _ = try connection.receive() }
            }
            try connection.send(batch)
            for _ in 0...unanswered { _ = try connection.receive() }
            guard let commit else { return }
            var cursor = "0"
            while replacing, hadRows {
                cursor = try connection.call(script(ValkeyScripts.prune, token, cursor)).text ?? "0"
                if cursor == "0" { break }
            }
            guard try connection.call(script(ValkeyScripts.finish, token, "\(commit)")).integer == 1 else {
                throw HopsError(
                    .failed, "Valkey lost the rows of `\(group.name)` while they were loaded",
                    hint: "check that Valkey has enough memory, and try again")
            }
        }
    }

    /// A row can appear twice if the hash shrinks during the scan.
    public func scan(_ group: FeatureGroup, each receive: (OnlineRow) throws -> Void) throws {
        try withConnection { connection in
            var cursor = "0"
            repeat {
                let page = try connection.call(Command(["HSCAN", hash(group), cursor, "COUNT", "1000"])).list
                var fields = (page.last?.list ?? [])[...]
                while let key = fields.popFirst()?.text, let value = fields.popFirst() {
                    if key.hasBytePrefix("["), let row = try Self.row(key, value) { try receive(row) }
                }
                cursor = page.first?.text ?? "0"
            } while cursor != "0"
        }
    }

    public func drop(_ group: FeatureGroup) throws {
        do { _ = try withConnection { try $0.call(Command(["UNLINK", hash(group)])) } } catch {
            // The catalog has already deleted the group, so the next load removes the hash.
            guard let pendingDrops else { throw error }
            try Files.ensureDirectory(pendingDrops)
            try Files.write("\(pendingDrops)/\(hash(group))") { _ in }
        }
    }

    private func finishDrops(_ connection: ValkeyConnection) throws {
        guard let pendingDrops else { return }
        for name in Files.list(pendingDrops) where name.hasBytePrefix("hops:") {
            _ = try connection.call(Command(["UNLINK", name]))
            Files.remove("\(pendingDrops)/\(name)")
        }
    }

    /// The creation time separates groups with the same ID in stores that share one server.
    private func hash(_ group: FeatureGroup) -> String {
        "hops:\(project):\(group.name):\(group.version):\(group.id):\(group.created.microseconds)"
    }

    private func withConnection<T>(_ body: (ValkeyConnection) throws -> T) throws -> T {
        var idle = pool.withLock { $0.popLast() }
        while idle?.connection.isUsable == false { idle = pool.withLock { $0.popLast() } }
        let used = try idle ?? Idle(connection: ValkeyConnection(url, seconds: seconds))
        let result = try body(used.connection)
        pool.withLock { if $0.count < 32 { $0.append(used) } }
        return result
    }

    /// Digits that sort like `(eventTime, sequence)`. Lua's numbers are too small for these values.
    private static func header(_ row: OnlineRow) -> String {
        func padded(_ number: Int64) -> String {
            let digits = String(UInt64(bitPattern: number ^ .min))
            return String(repeating: "0", count: 20 - digits.utf8.count) + digits
        }
        return padded(row.eventTime) + padded(row.sequence)
    }

    /// Readers apply the TTL exactly. Expiry only frees memory, so it leaves time for clocks that differ.
    /// An online-only row has no other copy, so it stays until it is materialized.
    private static func expiry(of row: OnlineRow, in group: FeatureGroup) -> String {
        guard let ttl = group.ttlSeconds, !row.isOnlineOnly else { return "0" }
        return String(max(1, row.eventTime / 1_000_000 + ttl + 600))
    }

    private static func row(_ key: String, _ value: Reply) throws -> OnlineRow? {
        guard let bytes = value.bytes else { return nil }
        func number(at start: Int) -> Int64? {
            UInt64(String(decoding: bytes[start..<start + 20], as: UTF8.self)).map { Int64(bitPattern: $0) ^ .min }
        }
        guard bytes.count > ValkeyScripts.headerBytes, let time = number(at: 0), let sequence = number(at: 20) else {
            throw HopsError(.failed, "Valkey has a row that hops did not write", hint: "delete the group's hash")
        }
        return OnlineRow(
            key: key, eventTime: time, sequence: sequence, json: Array(bytes[ValkeyScripts.headerBytes...]))
    }
}
