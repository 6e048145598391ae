// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import BaseText
internal import DaemonSupport
package import HTTPAPI
internal import Logging
package import Model
internal import NodeMetrics
internal import Replication
internal import Store

package struct HubRefresh: Sendable {
    package var items: [HubRefreshView]
    /// The number of distinct models in the new responses.
    package var count: Int

    package var failure: Reason? { items.compactMap(\.reason).first }
}

/// Refreshes the cache of a hub, and reports that in `hf.refresh.*` events and in metrics.
package struct HubRefresher: Sendable {
    private let backend: NodeBackend
    private var hubs: ModelHubs { ModelHubs(backend) }
    private let durations: DurationHistogram = DurationHistogram(
        "hivemind_hub_refresh", of: "model hub refreshes on this node", bounds: [0.1, 0.5, 1, 2.5, 5, 10, 30, 60],
        labels: ["result=\"completed\"", "result=\"failed\""])

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func export(to metrics: APIMetrics) {
        metrics.include { [durations] in durations.text(counter: "hivemind_hub_refreshes_total") }
    }

    /// A refresh also works without a leader, so it does not wait long for one.
    private static let hubReportDeadline: Duration = .seconds(2)

    /// - Parameter withCached: false for a caller who must not see the cached queries, which may be of any namespace.
    package func refreshHub(_ request: HubRefreshRequest, withCached: Bool) async throws -> HubRefresh {
        let hub: HubReader = try await hubs.hubReader(of: request.endpoint, request.token)
        let top: [HubCatalogue.Question] = request.top == true ? hub.topQuestions : []
        var cached: [HubCatalogue.Question] = []
        if withCached || request.models != nil { cached = try await hub.questions(request.models) }
        return try await refresh(top + cached.filter { !top.contains($0) }, at: hub, sharesTop: request.token == nil)
    }

    /// Fetches the most downloaded models of the configured hub.
    package func syncHub(_ endpoint: String) async throws -> HubRefresh {
        let hub: HubReader = try await hubs.hubReader(of: endpoint, nil)
        return try await refresh(hub.topQuestions, at: hub, sharesTop: true)
    }

    /// - Parameter sharesTop: false with a caller's own token, because the lists may then have private models.
    private func refresh(_ questions: [HubCatalogue.Question], at hub: HubReader, sharesTop: Bool) async throws
        -> HubRefresh
    {
        let endpoint: String = hub.hub.description
        var data: [String: JSONValue] = ["endpoint": .text(endpoint)]
        await report("started", data, of: hub)
        let (start, clock): (Timestamp, ContinuousClock.Instant) = (Clock.now(), .now)
        let items: [HubRefreshView] = await hub.refresh(questions: questions)
        let seconds: Double = (ContinuousClock.now - clock) / .seconds(1)
        let answers: [HubCatalogue.Answer] = await HubCatalogue(beside: backend.state).all().filter {
            $0.at >= start && questions.contains($0.question)
        }
        let result: HubRefresh = HubRefresh(items: items, count: Set(answers.flatMap(\.summaries).map(\.model)).count)

        var records: [ChangeRecords.Item] = []
        let lists: [HubCatalogue.Answer] = answers.filter { hub.topQuestions.contains($0.question) }
        let isDefaultHub: Bool = try await (hubs.storedHub()?.value.endpoint ?? endpoint) == endpoint
        if sharesTop, isDefaultHub, lists.count == hub.topQuestions.count {
            let models: [HubModelSummary] = lists.flatMap { $0.summaries.prefix(HubTopModels.countMaxPerTask) }
            records = [
                try HubTopModels.record.put(NoKey(), HubTopModels(endpoint: endpoint, models: models))
            ]
        }
        let outcome: String = result.failure == nil ? "completed" : "failed"
        durations.observe(seconds, labels: "result=\"\(outcome)\"")
        data["count"] = .integer(Int64(result.count))
        data["durationSeconds"] = .real((seconds * 1000).rounded() / 1000)
        data["error"] = result.failure.map { .text($0.message) }
        await report(outcome, data, of: hub, with: records)
        return result
    }

    private func report(
        _ step: String, _ data: [String: JSONValue], of hub: HubReader, with records: [ChangeRecords.Item] = []
    ) async {
        let event: Announcement = Announcement(
            kind: "hub", type: "hf.refresh.\(step)", namespace: nil, name: hub.hub.host, data: data)
        do {
            try await backend.core.propose(
                try Announcement.change([event], with: records), as: .duty("model metadata"),
                deadline: Self.hubReportDeadline)
        } catch {
            backend.log.info("cannot record a hub refresh", metadata: ["error": "\(failureText(error))"])
        }
    }
}
