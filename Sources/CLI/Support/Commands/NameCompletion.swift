// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
internal import Admission
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// Names for the shell's completion, by the noun of the line: `hivemind volume info …` gets volumes. Silent when the daemon is
/// away: an error would end up in the line being typed.
package enum NameCompletion {
    /// What names an object.
    private enum Field { case name, id, namespace, address }

    private static let lists: [String: (endpoint: EndpointDescription, field: Field)] = [
        "app": (AppAPI.list.description, .name), "rollout": (AppAPI.list.description, .name),
        "service": (ServiceAPI.list.description, .name),
        "volume": (VolumeAPI.list.description, .name), "node": (NodeAPI.list.description, .name),
        "secret": (SecretAPI.list.description, .name),
        "config": (ConfigAPI.list.description, .name), "image": (ImageAPI.list.description, .name),
        "job": (JobAPI.list.description, .id),
        "cron": (CronAPI.list.description, .name), "log-target": (LogTargetAPI.list.description, .name),
        "notify": (NotifyAPI.list.description, .name),
        "model": (WeightsAPI.list.description, .name), "route": (RouteAPI.list.description, .address),
        "database": (DatabaseAPI.list.description, .name),
        "quota": (QuotaAPI.list.description, .namespace),
        "alert": (AlertAPI.list.description, .id), "network": (NetworkAPI.list.description, .name),
        "network policy": (NetworkPolicyAPI.list.description, .name),
        "admission": (AdmissionAPI.list.description, .name),
        "task": (TaskAPI.list.description, .id),
        // Of apps there are others.
        "service rm": (ExternalServiceAPI.list.description, .name),
        // Of both it is the tokens that are named.
        "auth": (TokenAPI.list.description, .id), "cluster": (JoinTokenAPI.list.description, .id),
    ]

    private struct Named: Codable, Hashable, Sendable {
        var name: String?
        var id: String?
        var namespace: String?
        var domain: String?
        var path: String?

        func text(_ field: Field) -> String? {
            switch field {
            case .name: name
            case .id: id
            case .namespace: namespace
            case .address: domain.map { $0 + (path == "/" ? "" : path ?? "") }
            }
        }
    }

    package static func names(words: [String]) async -> [String] {
        guard let noun = words.first(where: { $0 == "context" || lists[$0] != nil }) else { return [] }
        let verb = words.drop { $0 != noun }.dropFirst().first ?? ""
        let special = "\(noun) \(verb)"
        return noun == "context" ? contexts() : await names(of: lists[special] == nil ? noun : special, words: words)
    }

    package static func names(of noun: String, words: [String]) async -> [String] {
        guard let list = lists[noun] else { return [] }
        return await items(list.endpoint, Named.self, words: words).compactMap { $0.text(list.field) }
    }

    private static func contexts() -> [String] {
        let saved = try? ContextFile(Terminal.current).read()
        return [Context.local] + (saved?.contexts.map(\.name) ?? [])
    }

    package static func items<Item: Codable & Hashable & Sendable>(
        _ endpoint: EndpointDescription, _: Item.Type, words: [String]
    ) async -> [Item] {
        func value(of option: String) -> String? {
            words.firstIndex(of: option).flatMap { $0 + 1 < words.count ? words[$0 + 1] : nil }
        }
        let terminal = Terminal.current
        guard
            let target = try? Target.chosen(socket: value(of: "--socket"), context: value(of: "--context"), terminal)
        else { return [] }
        let client = Terminal.client(transport: terminal.transport(target), namespace: value(of: "--namespace"))
        let isJobs: Bool = endpoint.path == JobAPI.list.description.path
        let query: [(String, String?)] = [("installations", isJobs ? "true" : nil)]
        guard let reply = try? await client.send(client.request(endpoint, query: query, timeout: .seconds(1))),
            let list: Answer<ItemList<Item>> = try? client.decode(reply)
        else { return [] }
        return list.value.items
    }
}

@Sendable
package func completeNames(words: [String], index: Int, prefix: String) async -> [String] {
    await NameCompletion.names(words: words)
}

@Sendable
package func completeNodeNames(words: [String], index: Int, prefix: String) async -> [String] {
    await NameCompletion.names(of: "node", words: words)
}

/// All that `TaskTarget` understands. Ids would bury the names: they come once something is typed.
@Sendable
package func completeTargets(words: [String], index: Int, prefix: String) async -> [String] {
    async let apps = NameCompletion.names(of: "app", words: words)
    let tasks = await NameCompletion.items(TaskAPI.list.description, TaskView.self, words: words)
    var names = Set(await apps)
    for task in tasks {
        if task.service != task.app { names.insert("\(task.app)/\(task.service)") }
        if task.replica != nil { names.insert(TaskTarget.name(of: task)) }
        if !prefix.isEmpty { names.insert(task.id.raw) }
    }
    return names.filter { $0.hasPrefix(prefix) }.sorted()
}

/// `APP` and `APP/SERVICE`.
@Sendable
package func completeServices(words: [String], index: Int, prefix: String) async -> [String] {
    var names: [String] = []
    for app in await NameCompletion.items(AppAPI.list.description, AppView.self, words: words) {
        names.append(app.name)
        for service in app.services where service.name != app.name { names.append("\(app.name)/\(service.name)") }
    }
    return names
}

/// For what looks among all of these.
@Sendable
package func completeAnything(words: [String], index: Int, prefix: String) async -> [String] {
    async let apps = NameCompletion.names(of: "app", words: words)
    async let nodes = NameCompletion.names(of: "node", words: words)
    async let volumes = NameCompletion.names(of: "volume", words: words)
    async let images = NameCompletion.names(of: "image", words: words)
    return await apps + nodes + volumes + images
}
