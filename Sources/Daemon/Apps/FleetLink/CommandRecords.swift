// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FleetProtocol
internal import FoundationEssentials
internal import Model
internal import Replication
internal import Store

/// Reads and writes the records of commands. An unfinished one has its command in the sealed part, because the payload can
/// contain environment variables.
struct CommandRecords: Sendable {
    typealias Stored = StoredRecord<String, CommandRecord>

    /// A hub's command and its result.
    static let records: RecordType<String, CommandRecord> = RecordType("fleet_command", coding: .exact)

    let backend: NodeBackend
    let clusterKey: ClusterKey
    let leader: Authority

    func read(_ id: String) async throws -> Stored? {
        try await backend.state.read { try $0.get(Self.records, id) }
    }

    /// - Parameters:
    ///   - offer: the command of an unfinished record.
    ///   - request: an idempotency key. If it was used before, nothing is written and the earlier outcome is returned.
    @discardableResult
    func write(_ record: CommandRecord, id: String, offer: Offer? = nil, over version: UInt64?, request: String? = nil)
        async throws -> (index: UInt64, effect: Applied.Effect)
    {
        let item: ChangeRecords.Item = try Self.records.put(
            id, record, sealed: try offer.map { try clusterKey.seal(try jsonText($0)) },
            if: .unchanged(version))
        return try await propose([item], request: request)
    }

    /// The work that an earlier leader has left, oldest first.
    func open(from hub: String) async throws -> (unfinished: [Offer], undelivered: [String]) {
        let all: [Stored] = try await rows().filter { $0.value.hub == hub && !$0.value.isDelivered }
        let unfinished: [Offer] = try all.compactMap(\.sealed).map { sealed -> Offer in
            try JSON.decodeExact(Offer.self, from: Data(try clusterKey.open(sealed).utf8))
        }
        return (unfinished, all.filter { $0.value.result != nil }.map(\.key))
    }

    func markDelivered(_ id: String) async throws {
        guard let stored = try await read(id), stored.value.result != nil, !stored.value.isDelivered else { return }
        var record = stored.value
        record.isDelivered = true
        try await write(record, id: id, over: stored.version)
    }

    func trim(hubNow: Timestamp) async throws {
        let old: [Stored] = try await rows().dropLast(CommandRecord.kept)
        let obsolete: [Stored] = old.filter {
            $0.value.isObsolete(age: Clock.now() - $0.updatedAt, hubNow: hubNow)
        }
        let items: [ChangeRecords.Item] = obsolete.map(\.deletion)
        if !items.isEmpty { _ = try await propose(items, request: nil) }
    }

    private func rows() async throws -> [Stored] {
        try await backend.state.read { try $0.list(Self.records) }.sorted(on: \.version)
    }

    private func propose(_ items: [ChangeRecords.Item], request: String?) async throws
        -> (index: UInt64, effect: Applied.Effect)
    {
        try await backend.core.propose(
            .records(items), as: leader, request: request, deadline: .seconds(5))
    }
}
