// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

package struct QuotaCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "quota", abstract: "Manage resource quotas of namespaces.",
        subcommands: [QuotaSet.self, QuotaList.self, QuotaInfo.self, QuotaDelete.self])
}

/// The namespace a verb is about.
struct QuotaArgument: ParsableArguments {
    @Argument(help: "Name of the namespace.", completion: .custom(completeNames))
    var namespace: String
}

/// The namespaces a verb is about, one or more.
struct QuotaArguments: ParsableArguments {
    @Argument(help: "Names of the namespaces.", completion: .custom(completeNames))
    var namespaces: [String]
}

/// What several verbs share.
enum QuotaText {

    /// What is taken, and of how much: `3/20`.
    static func cells(_ quota: QuotaView) -> [Cell] {
        let (used, limits) = (quota.used, quota.limits)
        func count(_ used: Int, _ limit: Int?) -> Cell { cell(Int64(used), limit.map(Int64.init)) { "\($0)" } }
        return [
            cell(Int64(used.cpuMillis), limits?.cpuMillis.map(Int64.init)) { Format.cpu(millis: Int($0)) },
            cell(used.memoryBytes, limits?.memoryBytes, Format.bytes), count(used.apps, limits?.apps),
            count(used.tasks, limits?.tasks), count(used.volumes, limits?.volumes),
        ]
    }

    static let columns: [Table.Column] = ["CPUS", "MEMORY", "APPS", "TASKS", "VOLUMES"]

    /// The kinds of stored objects that `quota ls` has a column for: the main ones, and any that a quota names.
    static func listedKinds(_ quotas: [QuotaView]) -> [StoredKind] {
        guard quotas.contains(where: { $0.stored != nil }) else { return [] }
        let main: [StoredKind] = [.configs, .configBytes, .secrets, .secretBytes, .schedules, .routes, .policies]
        return StoredKind.allCases.filter { kind in main.contains(kind) || quotas.contains { $0.limits?[kind] != nil } }
    }

    /// Its option without the dashes: `config-size`.
    static func name(_ kind: StoredKind) -> String { String(kind.flag.dropFirst(2)) }

    static func cell(_ kind: StoredKind, of quota: QuotaView) -> Cell {
        guard let item = quota.stored?.first(where: { $0.kind == kind.rawValue }) else { return Cell("-") }
        return cell(item.used, item.limit) { kind.isBytes ? Format.bytes($0) : "\($0)" }
    }

    /// Nil when the cluster does not count stored objects.
    static func storage(_ quota: QuotaView) -> Table? {
        guard let stored = quota.stored else { return nil }
        let isLimited = stored.contains { $0.limit != nil }
        return Table(["STORED", "USED", "LIMIT"], of: StoredKind.allCases) { kind in
            let origin = quota.limits?[kind] != nil ? "set" : isLimited ? "default" : "none"
            return [Cell(name(kind)), cell(kind, of: quota), Cell(origin)]
        }
    }

    private static func cell(_ used: Int64, _ limit: Int64?, _ text: (Int64) -> String) -> Cell {
        Cell("\(text(used))/\(limit.map(text) ?? "-")", limit.map { used > $0 } == true ? .bad : .plain)
    }
}
