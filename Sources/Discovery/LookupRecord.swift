// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore

/// What went wrong with questions that were passed on, in bounded memory. Pure.
struct LookupRecord: Sendable {
    static let missesMax = 256
    /// One app that asks for ever new names leaves room for the others.
    static let missesOfAppMax = 8
    static let memory = TimeAmount.minutes(10)

    /// Whose container has an address.
    var apps: [UInt32: ObjectKey] = [:]
    private var failures: Int64 = 0
    private var failuresInRow: Int64 = 0
    private var failedAt = NIODeadline.distantPast
    /// The oldest first.
    private var misses: [(miss: NameLookups.Miss, at: NIODeadline)] = []

    /// Of the host's name servers.
    mutating func asked(isAnswered: Bool, now: NIODeadline) {
        if isAnswered || now > failedAt + Self.memory { failuresInRow = 0 }
        guard !isAnswered else { return }
        failures += 1
        failuresInRow += 1
        failedAt = now
    }

    mutating func missed(_ name: String, by client: UInt32, now: NIODeadline) {
        guard let app = apps[client] else { return }
        let miss = NameLookups.Miss(app: app, name: name)
        misses.removeAll { $0.miss == miss }
        let own: [Int] = misses.indices.filter { misses[$0].miss.app == app }
        if own.count >= Self.missesOfAppMax { misses.remove(at: own[0]) }
        if misses.count >= Self.missesMax { misses.removeFirst() }
        misses.append((miss: miss, at: now))
    }

    func lookups(now: NIODeadline) -> NameLookups {
        var lookups = NameLookups()
        lookups.upstreamFailures = failures
        lookups.failuresInRow = now > failedAt + Self.memory ? 0 : failuresInRow
        for (miss, at) in misses where now <= at + Self.memory { lookups.misses.append(miss) }
        return lookups
    }

    /// Resolvers ask for a name without a point last, when no search domain has helped.
    /// - Parameter question: name, type and class.
    /// - Returns: its only label in lower case; nil where it has more, or is not the name of a host.
    static func bareName(_ question: [UInt8]) -> String? {
        guard let first = DNSName.split(question[...]), first.rest.first == 0 else { return nil }
        let label: [UInt8] = first.label.map(lowercase)
        guard label.allSatisfy({ hostBytes.contains($0) }) else { return nil }
        return String(decoding: label, as: UTF8.self)
    }

    private static let hostBytes = Set("abcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
}
