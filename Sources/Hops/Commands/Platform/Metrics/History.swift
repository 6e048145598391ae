// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

extension Platform {
    /// Queries the metrics that Hivemind records.
    func history(_ expression: String, target: String? = nil, over window: Window) throws -> [Series] {
        let reply = try call(
            MetricsAPI.range,
            query: [("name", expression), ("target", target), ("from", "\(window.start)"), ("step", "\(window.step)")])
        for node in reply.silent ?? [] { Output.warn("the metrics of node \(node.node) are missing: \(node.why)") }
        return reply.series.map { series in
            Series(labels: series.labels, points: series.points.filter { $0.count == 2 }.map { ($0[0], $0[1]) })
        }
    }

    /// Whether there is a cluster and it responds. Metrics and alerts matter most while it does not.
    func isClusterResponding() throws -> Bool {
        guard cluster != nil else { return false }
        do { _ = try identity() } catch let error as HopsError where error.isTransient {
            Output.warn(error.message)
            return false
        }
        return true
    }

    /// Announces that Hivemind answers in the place of a service, or fails if there is no cluster either.
    func fallBack(from kind: ServiceKind, to replacement: String) throws {
        guard cluster != nil else { throw Platform.notFound(kind) }
        Platform.fallback(from: kind, to: replacement)
    }
}
