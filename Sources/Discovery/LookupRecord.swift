// SPDX-License-Identifier: Apache-2.0
package import Model
internal import NIOCore

/// A host name that a container could not resolve.
package struct FailedLookup: Hashable, Sendable {
    package var client: IPv4Address
    package var name: String
    /// False if no upstream server gave an answer, so that the name may exist.
    package var isDenied: Bool
    /// Since the first and since the last query.
    package var firstAgeMilliseconds: Int64
    package var ageMilliseconds: Int64
}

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
    private var misses: [Miss] = []

    private struct Miss {
        var app: ObjectKey
        var client: UInt32
        var name: String
        var isDenied: Bool
        var isBare: Bool
        var firstAt: NIODeadline
        var at: NIODeadline
    }

    /// Of the host's name servers.
    mutating func asked(isAnswered: Bool, now: NIODeadline) {
        if isAnswered || now > failedAt + Self.memory { failuresInRow = 0 }
        guard !isAnswered else { return }
        failures += 1
        failuresInRow += 1
        failedAt = now
    }

    mutating func missed(_ name: String, by client: UInt32, isDenied: Bool = true, now: NIODeadline) {
        guard let app = apps[client] else { return }
        var miss: Miss = Miss(
            app: app, client: client, name: name, isDenied: isDenied, isBare: !name.utf8.contains(UInt8(ascii: ".")),
            firstAt: now, at: now)
        if let place = misses.firstIndex(where: { $0.client == client && $0.name == name }) {
            let earlier: Miss = misses.remove(at: place)
            if earlier.app == app, now <= earlier.at + Self.memory { miss.firstAt = earlier.firstAt }
        }
        // Search domains turn one bare name into several others, which must not push it out.
        let own: [Int] = misses.indices.filter { misses[$0].isBare == miss.isBare && misses[$0].app == app }
        if own.count >= Self.missesOfAppMax { misses.remove(at: own[0]) }
        if misses.count >= Self.missesMax { misses.removeFirst() }
        misses.append(miss)
    }

    func failed(now: NIODeadline) -> [FailedLookup] {
        misses.filter { now <= $0.at + Self.memory }.map {
            FailedLookup(
                client: IPv4Address(value: $0.client), name: $0.name, isDenied: $0.isDenied,
                firstAgeMilliseconds: (now - $0.firstAt).nanoseconds / 1_000_000,
                ageMilliseconds: (now - $0.at).nanoseconds / 1_000_000)
        }
    }

    func lookups(now: NIODeadline) -> NameLookups {
        var lookups = NameLookups()
        lookups.upstreamFailures = failures
        lookups.failuresInRow = now > failedAt + Self.memory ? 0 : failuresInRow
        return lookups
    }

    /// - Parameter question: name, type and class.
    /// - Returns: the name in lower case; nil unless the question asks for the address of a host.
    static func hostName(_ question: [UInt8]) -> String? {
        var (labels, rest): ([String], ArraySlice<UInt8>) = ([], question[...])
        while rest.first != 0 {
            guard let next = DNSName.split(rest) else { return nil }
            let label: [UInt8] = next.label.map(lowercase)
            guard label.allSatisfy({ hostBytes.contains($0) }) else { return nil }
            labels.append(String(decoding: label, as: UTF8.self))
            rest = next.rest
        }
        // Type A. Resolvers ask for AAAA besides, and some servers deny that for names that exist.
        return labels.isEmpty || !rest.starts(with: [0, 0, 1]) ? nil : labels.joined(separator: ".")
    }

    private static let hostBytes = Set("abcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
}
