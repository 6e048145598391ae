// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Model

/// The tasks that `stats` is about, looked up again for each table: a deploy replaces them.
struct StatsTargets: Sendable {
    /// Ids of more do not fit into a request.
    private static let tasksMax = 1000

    private let targets: [TaskTarget]

    init(_ words: [String]) throws { targets = try words.map { (word) throws(CLIError) in try TaskTarget(word) } }

    /// - Throws: `notFound` for a target that is nothing.
    func query(_ client: Client) async throws -> [(String, String?)] {
        guard !targets.isEmpty else { return [] }
        var found: [TaskView] = []
        for target in targets { found += try await target.tasks(client, isList: true) }
        if targets.count == 1, let text = targets.first?.text, found.allSatisfy({ $0.app == text }) {
            return [("app", text)]
        }
        let ids = Set(found.map(\.id.raw)).sorted()
        guard ids.count <= Self.tasksMax else {
            throw CLIError.usage(
                "\(ids.count) tasks match, but the limit is \(Self.tasksMax)",
                hint: "specify one app, or omit the targets to show all tasks")
        }
        return [("task", ids.joined(separator: ","))]
    }
}
