// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import HopsModel

/// Ends a request to a server that accepts connections and does not respond.
///
/// A request may take long on a healthy server, so only a health check without a reply counts as a failure.
struct Watchdog: Sendable {
    struct Expired: Error {}

    static let healthTimeout = Duration.seconds(10)
    private static let interval = Duration.seconds(2)

    private let health: HTTPRequest
    /// Its own client, so that a check never waits behind other transfers.
    private let http = HTTPClient(userAgent: "hops/\(hopsVersion)", transfersMax: 64, proxies: .environment())

    init(base: String, socket: String?) {
        health = HTTPRequest(
            method: "GET", url: base + ServerOperations.health.info.path, unixSocket: socket,
            limits: HTTPLimits(total: Self.healthTimeout), followsRedirects: false)
    }

    /// - Parameter deadline: replaces the health checks.
    /// - Throws: `Expired`, or the error of `work`.
    func run<Reply: Sendable>(
        until deadline: ContinuousClock.Instant?, _ work: @escaping @Sendable () async throws -> Reply
    ) async throws -> Reply {
        try await withThrowingTaskGroup(of: Reply.self) { group in
            group.addTask { try await work() }
            group.addTask {
                if let deadline { try await Task.sleep(until: deadline) } else { try await waitForSilence() }
                throw Expired()
            }
            defer { group.cancelAll() }
            guard let reply = try await group.next() else { throw CancellationError() }
            return reply
        }
    }

    /// Other errors do not count: a server that is stopping fails its health check and still finishes its work.
    private func waitForSilence() async throws {
        while true {
            try await Task.sleep(for: Self.interval)
            do throws(HTTPError) { _ = try await http.send(health) } catch { if error.code == .timeout { return } }
        }
    }
}
