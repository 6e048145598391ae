// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// The last requests of each route on this node, for `hivemind why`. A busy route cannot push out those of a quiet one.
package final class RecentRequests: Sendable {
    private static let requestsMax: Int = 20
    private static let routesMax: Int = 1_000

    private let routes = Mutex<[WebAddress: (version: UInt64, records: [RequestRecord])]>([:])
    /// Apart from the others, which a flood of redirects must not push out.
    private let bounces = Mutex<[WebAddress: (version: UInt64, records: [RequestRecord])]>([:])

    package init() {}

    /// - Parameter versions: of the routes. Requests to an earlier version say nothing about the current one.
    package func add(_ records: [RequestRecord], versions: [WebAddress: UInt64]) {
        var latest: [WebAddress: [RequestRecord]] = [:]
        var bounced: [WebAddress: [RequestRecord]] = [:]
        // The last route that had enough: comparing with it is cheaper than hashing.
        var full: WebAddress?
        for index in records.indices.reversed() {
            guard let route = records[index].request.route, route != full else { continue }
            if records[index].request.forwarded != nil, bounced[route]?.count ?? 0 < Self.requestsMax {
                bounced[route, default: []].append(records[index])
            }
            // Redirects, logins and the maintenance page are answered by the proxy, on purpose.
            guard records[index].request.server != nil || records[index].request.fault == .unreachable else { continue }
            if latest[route]?.count ?? 0 < Self.requestsMax {
                latest[route, default: []].append(records[index])
            } else {
                full = route
            }
        }
        routes.withLock { Self.add(latest, to: &$0, versions: versions) }
        bounces.withLock { Self.add(bounced, to: &$0, versions: versions) }
    }

    /// - Parameter latest: the newest first.
    private static func add(
        _ latest: [WebAddress: [RequestRecord]],
        to routes: inout [WebAddress: (version: UInt64, records: [RequestRecord])],
        versions: [WebAddress: UInt64]
    ) {
        for (route, added) in latest {
            guard let version = versions[route] else { continue }
            if routes[route] == nil, routes.count >= routesMax { routes.remove(at: routes.startIndex) }
            let kept: [RequestRecord] = routes[route].flatMap { $0.version == version ? $0.records : nil } ?? []
            routes[route] = (version, Array((kept + added.reversed()).suffix(requestsMax)))
        }
    }

    /// Drops the requests of deleted routes.
    func keep(only existing: Set<WebAddress>) {
        routes.withLock { routes in routes = routes.filter { existing.contains($0.key) } }
        bounces.withLock { routes in routes = routes.filter { existing.contains($0.key) } }
    }

    /// The requests from another proxy that were redirected to HTTPS, the oldest first.
    package func bounces(of route: WebAddress, version: UInt64) -> [RequestRecord] {
        bounces.withLock { $0[route].flatMap { $0.version == version ? $0.records : nil } ?? [] }
    }

    /// The oldest first.
    package func records(of route: WebAddress, version: UInt64) -> [RequestRecord] {
        routes.withLock { $0[route].flatMap { $0.version == version ? $0.records : nil } ?? [] }
    }
}
