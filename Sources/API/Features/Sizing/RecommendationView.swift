// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// `GET /v1/apps/{name}/recommendation`
package struct RecommendationView: Hashable, Codable, Sendable {
    package var app: String
    package var namespace: String
    package var services: [ServiceRecommendation]
    /// Nodes whose metrics are missing; nil when all nodes responded.
    package var silent: [SilentNode]?

    package init(app: ObjectKey, services: [ServiceRecommendation], silent: [SilentNode]) {
        self.app = app.name
        namespace = app.namespace
        self.services = services
        self.silent = silent.isEmpty ? nil : silent
    }
}

package struct ServiceRecommendation: Hashable, Codable, Sendable {
    package var service: String
    package var windowSeconds: Int64
    /// The part of the window that has metrics.
    package var measuredSeconds: Int64
    /// In thousandths of a core.
    package var cpu: ResourceRecommendation
    package var memory: ResourceRecommendation
    /// Applies the recommendation; nil when there is nothing to apply.
    package var command: String?
    package var note: String?
    package var automatic: AutosizeView?

    package init(
        service: String, windowSeconds: Int64, measuredSeconds: Int64, cpu: ResourceRecommendation,
        memory: ResourceRecommendation
    ) {
        self.service = service
        self.windowSeconds = windowSeconds
        self.measuredSeconds = measuredSeconds
        self.cpu = cpu
        self.memory = memory
    }

    package subscript(resource: SizedResource) -> ResourceRecommendation { resource == .cpu ? cpu : memory }
}

/// Amounts are per replica: thousandths of a core, or bytes.
package struct ResourceRecommendation: Hashable, Codable, Sendable {
    package enum Action: String, Hashable, Codable, Sendable, CaseIterable {
        case raise, lower, keep
        /// The service has no limit yet.
        case set
        /// There are too few metrics.
        case unknown
    }

    /// Of the busiest replica at each moment.
    package struct Usage: Hashable, Codable, Sendable {
        package var p50: Int64
        package var p95: Int64
        package var p99: Int64
        package var max: Int64

        package init(p50: Int64, p95: Int64, p99: Int64, max: Int64) {
            self.p50 = p50
            self.p95 = p95
            self.p99 = p99
            self.max = max
        }
    }

    /// The limit, or the reservation of a service without a limit.
    package var current: Int64?
    package var usage: Usage?
    /// Nil when the action is `unknown`, because of too few metrics.
    package var recommended: Int64?
    package var action: Action = .unknown
    package var reason: String = ""
    /// Pairs of seconds since 1970 and usage, oldest first.
    package var points: [[Int64]] = []

    package init(current: Int64?) { self.current = current }
}
