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
    struct Stored: Sendable {
        var record: CommandRecord
        var row: FeatureRecord

        init(_ row: FeatureRecord) throws {
            self.row = row
            record = try JSON.decodeExact(CommandRecord.self, from: Data(row.value.utf8))
        }
    }

    private static let kind: String = "fleet_command"

    let backend: NodeBackend
    let clusterKey: ClusterKey

    func read(_ id: String) async throws -> Stored? {
        try await backend.state.read { try $0.record(Self.kind, id) }.map(Stored.init)
    }

    /// - Parameters:
    ///   - offer: the command of an unfinished record.
    ///   - request: an idempotency key. If it was used before, nothing is written and the earlier outcome is returned.
    @discardableResult
    func write(_ record: CommandRecord, id: String, offer: Offer? = nil, over version: UInt64?, request: String? = nil)
        async throws -> (index: UInt64, effect: Applied.Effect)
    {
        let item: ChangeRecords.Item = .put(
            Self.kind, id, value: try jsonText(record), sealed: try offer.map { try clusterKey.seal(try jsonText($0)) },
            if: version.map(Precondition.version) ?? .absent)
        return try await propose([item], request: request)
    }

    /// The work that an earlier leader has left, oldest first.
    func open(from hub: String) async throws -> (unfinished: [Offer], undelivered: [String]) {
        let all: [Stored] = try await rows().map(Stored.init).filter { $0.record.hub == hub && !$0.record.isDelivered }
        let unfinished: [Offer] = try all.compactMap(\.row.sealed).map { sealed -> Offer in
            try JSON.decodeExact(Offer.self, from: Data(try clusterKey.open(sealed).utf8))
        }
        return (unfinished, all.filter { $0.record.result != nil }.map(\.row.name))
    }

    func markDelivered(_ id: String) async throws {
        guard var stored = try await read(id), stored.record.result != nil, !stored.record.isDelivered else { return }
        stored.record.isDelivered = true
        try await write(stored.record, id: id, over: stored.row.version)
    }

    func trim(hubNow: Timestamp) async throws {
        let old: [Stored] = try await rows().dropLast(CommandRecord.kept).map(Stored.init)
        let obsolete: [Stored] = old.filter {
            $0.record.isObsolete(age: Clock.now() - $0.row.updatedAt, hubNow: hubNow)
        }
        let items: [ChangeRecords.Item] = obsolete.map {
            .delete(Self.kind, $0.row.name, if: .version($0.row.version))
        }
        if !items.isEmpty { _ = try await propose(items, request: nil) }
    }

    private func rows() async throws -> [FeatureRecord] {
        try await backend.state.read { try $0.records(Self.kind) }.sorted { $0.version < $1.version }
    }

    private func propose(_ items: [ChangeRecords.Item], request: String?) async throws
        -> (index: UInt64, effect: Applied.Effect)
    {
        try await backend.core.propose(
            .changeRecords(ChangeRecords(items)), as: .duty("hub link"), request: request, deadline: .seconds(5))
    }
}
