// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FleetServer
internal import Model

/// The options that choose clusters.
struct Selection: ParsableArguments {
    @Option("Name or id of a cluster; repeatable.", valueName: "name")
    var cluster: [String] = []
    @Option(
        name: [.short, .long],
        help: ArgumentHelp("Select the clusters with this label; if repeated, all must match.", valueName: "key=value"))
    var label: [String] = []

    /// Named clusters keep their order, and the others are sorted by name. No option selects all.
    func clusters(_ client: HubClient) async throws -> [AgentView] {
        guard cluster.isEmpty || label.isEmpty else { throw CLIError.usage("give either --cluster or --label") }
        let wanted = try pairs(label, flag: "--label")
        let all = (try await client.get("agents") as Items<AgentView>).items
        guard !cluster.isEmpty else {
            return all.filter { one in wanted.allSatisfy { one.labels[$0.key] == $0.value } }
        }
        var seen: Set<String> = []
        return try cluster.map { name in
            guard let found = all.first(where: { $0.id == name || $0.name.utf8.elementsEqual(name.utf8) }) else {
                throw CLIError(.notFound, "cluster \(Validation.shown(name)) does not exist", hint: Self.listHint)
            }
            return found
        }.filter { seen.insert($0.id).inserted }
    }

    /// The clusters that get a command. The user must choose them, and a label skips clusters without a token.
    func recipients(_ client: HubClient) async throws -> [AgentView] {
        guard !cluster.isEmpty || !label.isEmpty else {
            throw CLIError.usage("no cluster is selected", hint: "pass --cluster NAME or --label KEY=VALUE")
        }
        let selected = try await clusters(client)
        for one in selected where !label.isEmpty && one.revoked {
            client.output.terminal.note("warning: skipping \(one.name.printable), because its token is revoked")
        }
        let chosen = selected.filter { label.isEmpty || !$0.revoked }
        guard !chosen.isEmpty else {
            throw CLIError(.notFound, "no cluster has the labels \(label.joined(separator: ", "))", hint: Self.listHint)
        }
        return chosen
    }

    private static let listHint = "list the clusters with `hivemind-fleet ls`"
}

/// Parses repeated `KEY=VALUE` options.
func pairs(_ texts: [String], flag: String) throws -> [String: String] {
    var result: [String: String] = [:]
    for text in texts {
        let parts = text.utf8.parts(between: UInt8(ascii: "="), maxSplits: 1)
            .map { String(utf8: $0) }
        guard parts.count == 2, !parts[0].isEmpty else {
            throw CLIError.usage("invalid \(flag) \(Validation.shown(text)): expected KEY=VALUE")
        }
        guard result.updateValue(parts[1], forKey: parts[0]) ?? parts[1] == parts[1] else {
            throw CLIError.usage("\(flag) gives \(Validation.shown(parts[0])) two values", hint: "give it only once")
        }
    }
    return result
}

/// Parses a duration, and rounds it up to whole seconds.
func seconds(_ text: String, flag: String) throws -> Int {
    do { return Int((try DurationText.milliseconds(text) + 999) / 1000) } catch {
        throw CLIError.usage("\(flag) \(Validation.shown(text)) \(error.why)", hint: "write it like 30s or 10m")
    }
}
