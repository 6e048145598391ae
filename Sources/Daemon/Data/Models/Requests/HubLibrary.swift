// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
internal import DaemonSupport
internal import Model
internal import Store

/// Searches hubs, and lists the models that are known without a request to one.
extension ModelHubs {
    /// Short, because a cached search lacks the models that the hub has gained since.
    private static let cachedSearchMilliseconds: Int64 = 600_000
    /// The default interval of the sync.
    private static let topModelsMilliseconds: Int64 = 86_400_000

    /// If the hub is unreachable, its last response is returned.
    package func searchModels(_ request: HubSearchRequest) async throws -> HubSearchView {
        let hub: HubReader = try await hubReader(of: request.endpoint, request.token)
        let question: HubCatalogue.Question = hub.question(request.query)
        func select(_ models: [HubModelSummary]) -> [HubModelSummary] {
            Self.select(models, compatibleOnly: request.compatibleOnly == true, limit: request.limit ?? 20)
        }
        var popular: HubSearchView?
        if request.preferCache == true {
            var cached: HubSearchView = HubSearchView(items: [], index: backend.appliedIndex)
            if let answer = await HubCatalogue(beside: backend.state).find(question),
                Clock.now() - answer.at < Self.cachedSearchMilliseconds
            {
                (cached.items, cached.cachedAt) = (select(answer.found ?? []), answer.at)
                return cached
            }
            if let top = try await topModels(), top.list.endpoint == hub.hub.description {
                (cached.items, cached.cachedAt) = (select(Self.matches(of: request.query, in: top.list.models)), top.at)
                // Less than a full page would suggest that the hub has no other matches.
                let isFull: Bool = cached.items.count >= max(1, request.limit ?? 20)
                if isFull, Clock.now() - top.at < Self.topModelsMilliseconds { return cached }
                if !cached.items.isEmpty { popular = cached }
            }
        }
        do {
            let found: HubReader.Found = try await hub.find(question, takesOld: true)
            return HubSearchView(
                items: select(found.answer.found ?? []), index: backend.appliedIndex, answeredAt: found.answeredAt)
        } catch let fault as HubFault {
            guard let popular, fault.kind != .denied else { throw fault.problem }
            return popular
        }
    }

    /// The curated collections, then the most downloaded models if they were fetched.
    package func hubCollections() async throws -> [HubCollectionView] {
        guard let top = try await topModels(), !top.list.models.isEmpty else { return CuratedModels.collections }
        let popular: HubCollectionView = HubCollectionView(
            name: "popular", title: "Most downloaded", description: "The most downloaded models of the hub.",
            models: Self.select(Self.matches(of: "", in: top.list.models), compatibleOnly: true, limit: 12))
        return CuratedModels.collections + [popular]
    }

    /// - Parameter withSearches: also lists the results of the searches on this node, except those with a caller's token.
    package func hubCache(query: String, compatibleOnly: Bool, limit: Int, withSearches: Bool) async throws
        -> HubCacheView
    {
        var lists: [(models: [HubModelSummary], at: Timestamp)] = []
        if let top = try await topModels() { lists.append((top.list.models, top.at)) }
        if withSearches {
            let isConfigured: Bool = try await storedHub() != nil
            let own: HubCatalogue.Question = try await hubReader(of: nil, nil).question("")
            for answer in await HubCatalogue(beside: backend.state).all() {
                guard !isConfigured || answer.question.hub == own.hub, [nil, own.token].contains(answer.question.token)
                else { continue }
                lists.append((answer.summaries, answer.at))
            }
        }
        let all: [HubModelSummary] = Self.matches(of: "", in: lists.flatMap { $0.models })
        return HubCacheView(
            count: all.count, refreshedAt: lists.map { $0.at }.max(),
            items: Self.select(Self.matches(of: query, in: all), compatibleOnly: compatibleOnly, limit: limit))
    }

    private func topModels() async throws -> (list: HubTopModels, at: Timestamp)? {
        guard let record = try await backend.state.read({ try $0.get(HubTopModels.record) }) else { return nil }
        return (record.value, record.updatedAt)
    }

    /// Each model once, the most downloaded first.
    private static func matches(of query: String, in models: [HubModelSummary]) -> [HubModelSummary] {
        let words: Set<Substring> = Set(query.lowercased().split(separator: " "))
        var seen: Set<String> = []
        return models.sorted { ($1.downloads ?? -1, $0.model) < ($0.downloads ?? -1, $1.model) }.filter { model in
            let text: String = model.model.lowercased()
            let task: String = HubClient.taskPrefix + (model.task ?? "")
            return words.allSatisfy { text.contains($0) || $0 == task } && seen.insert(model.model).inserted
        }
    }

    private static func select(_ models: [HubModelSummary], compatibleOnly: Bool, limit: Int) -> [HubModelSummary] {
        let judged = models.lazy.map(\.withRuntimes).filter { !compatibleOnly || $0.runtimes?.isEmpty == false }
        return Array(judged.prefix(min(max(limit, 1), HubClient.foundMax)))
    }
}
