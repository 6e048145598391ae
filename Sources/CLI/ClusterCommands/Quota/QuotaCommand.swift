// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

package struct QuotaCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "quota", abstract: "Limit how much the apps of a namespace may have together.",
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
        func cell(_ used: Int64, _ limit: Int64?, _ text: (Int64) -> String) -> Cell {
            Cell("\(text(used))/\(limit.map(text) ?? "-")", limit.map { used > $0 } == true ? .bad : .plain)
        }
        func count(_ used: Int, _ limit: Int?) -> Cell { cell(Int64(used), limit.map(Int64.init)) { "\($0)" } }
        return [
            cell(Int64(used.cpuMillis), limits?.cpuMillis.map(Int64.init), cores),
            cell(used.memoryBytes, limits?.memoryBytes, Format.bytes), count(used.apps, limits?.apps),
            count(used.tasks, limits?.tasks), count(used.volumes, limits?.volumes),
        ]
    }

    static let columns: [Table.Column] = ["CPUS", "MEMORY", "APPS", "TASKS", "VOLUMES"]

    static func cores(_ millis: Int64) -> String {
        millis % 1000 == 0 ? "\(millis / 1000)" : "\(Double(millis) / 1000)"
    }
}
