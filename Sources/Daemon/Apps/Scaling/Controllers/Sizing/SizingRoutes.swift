// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import SizingPlan
internal import Store
package import Telemetry

/// The routes for recommendations and for the rules of vertical autoscaling.
package enum SizingRoutes {
    package static func routes(_ backend: NodeBackend, history: MetricHistory) -> [Route] {
        let reads: CallerPool = CallerPool(of: "recommendations", capacity: 8)
        return [
            Route(SizingAPI.recommend, reads: .local) { request in
                let window: Int64? = try request.query["window"].map(windowSeconds)
                let slot = try await reads.take(for: request.caller, within: .seconds(10))
                defer { slot.release() }
                return try .json(
                    try await recommend(
                        try request.key("app"), request.query["service"], window: window, backend, history))
            },
            .list(SizingAPI.list) { request in
                let key: ObjectKey = try request.key("app")
                return try await backend.list { view in
                    try services(of: key, view).compactMap(\.view)
                }
            },
            Route(SizingAPI.put, dryRun: .supported) { request in
                return try .json(try await set(try request.json(for: SizingAPI.put), try request.key("app"), backend))
            },
            .delete(SizingAPI.delete) { request in
                let key: ObjectKey = try request.key("app")
                let service: ServiceRow = try await Autoscaling(backend).scaledService(
                    of: key, named: request.query["service"])
                let change: ChangeServiceSize = .init(app: key, service: service.name, step: .setRule(rule: nil))
                return try await backend.write(.changeServiceSize(change)).index
            },
        ]
    }

    private static func windowSeconds(_ text: String) throws -> Int64 {
        guard let milliseconds = try? DurationText.milliseconds(text) else {
            throw Problem(
                .badRequest, "window \(Validation.shown(text)) is not a duration", hint: "use a window such as 1h")
        }
        try AutosizeRule.validate(window: milliseconds / 1000)
        return milliseconds / 1000
    }

    private static func services(of key: ObjectKey, _ view: StateView) throws -> [SizedService] {
        let services: [SizedService] = try SizedService.all(of: key, view)
        guard !services.isEmpty else { throw Apps.unknownApp(key) }
        return services
    }

    private static func set(_ given: AutosizeRule, _ key: ObjectKey, _ backend: NodeBackend) async throws
        -> AutosizeView
    {
        try given.validate()
        let service: ServiceRow = try await Autoscaling(backend).scaledService(of: key, named: given.service)
        guard service.spec.isSizable else {
            throw Problem(
                .badRequest,
                "cannot size service `\(service.name)` automatically: its metrics add up several containers",
                hint: "run `hivemind app recommend \(key.argument)` to see their total usage")
        }
        var rule: AutosizeRule = given
        rule.service = nil
        let text: String = String(utf8: try JSON.encode(rule))
        try await backend.write(
            .changeServiceSize(ChangeServiceSize(app: key, service: service.name, step: .setRule(rule: text))))
        let all: [SizedService] = try await backend.state.read { try SizedService.all(of: key, $0) }
        guard let sized = all.first(where: { $0.service.name == service.name }) else {
            throw Apps.unknownApp(key)
        }
        return sized.view(of: rule, obstacle: nil)
    }

    /// - Parameter window: nil for the window of each service's rule.
    private static func recommend(
        _ key: ObjectKey, _ name: String?, window: Int64?, _ backend: NodeBackend, _ history: MetricHistory
    ) async throws -> RecommendationView {
        var all: [SizedService] = try await backend.state.read { try Self.services(of: key, $0) }
        let app: AppRow = all[0].app
        if let name {
            _ = try await Autoscaling(backend).scaledService(of: key, named: name)
            all.removeAll { $0.service.name != name }
        }
        let now: Int64 = Clock.now().milliseconds / 1000
        let windows: [Int64] = all.map { window ?? $0.rule?.window ?? AutosizeRule.defaultWindowSeconds }
        var past: UsageReader.Past?
        let usage: UsageReader.Usage = try await UsageReader(backend: backend, history: history).usage(
            of: app, window: windows.max() ?? 0, now: now, past: &past)
        let services: [ServiceRecommendation] = zip(all, windows).map { sized, window in
            let history: UsageHistory = usage.services[sized.service.name] ?? UsageHistory()
            return recommendation(for: sized, sized.recommender(history, window: window, now: now))
        }
        return RecommendationView(app: key, services: services, silent: usage.silent)
    }

    private static func recommendation(for sized: SizedService, _ recommender: Recommender) -> ServiceRecommendation {
        var result: ServiceRecommendation = ServiceRecommendation(
            service: sized.service.name, windowSeconds: recommender.windowSeconds,
            measuredSeconds: min(recommender.history.memory.seconds, recommender.windowSeconds),
            cpu: recommender.recommendation(for: .cpu), memory: recommender.recommendation(for: .memory))
        result.automatic = sized.view
        guard sized.service.spec.isSizable else {
            result.note = "the amounts are the totals of several containers; change their limits in the manifest"
            return result
        }
        var flags: [String] = []
        for resource in SizedResource.allCases where result[resource].action != .keep {
            guard let size = result[resource].recommended else { continue }
            let resized: Resources = resource.resizing(recommender.resources, to: size)
            if let limit = resource.limit(in: resized) { flags += ["--\(resource)", resource.flagValue(limit)] }
            if let reserved = resource.reservation(in: resized) {
                flags += ["--reserve-\(resource)", resource.flagValue(reserved)]
            }
        }
        guard !flags.isEmpty else { return result }
        let key: ObjectKey = sized.app.key
        if sized.service.name != key.name { flags = ["--service", sized.service.name] + flags }
        if key.namespace != ObjectKey.defaultNamespace { flags += ["--namespace", key.namespace] }
        // Plain command: the recommendation has its values as data.
        result.command = "hivemind app update \(key.name) " + flags.joined(separator: " ")
        return result
    }
}
