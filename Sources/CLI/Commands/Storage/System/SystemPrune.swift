// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FoundationEssentials
internal import Model

struct SystemPrune: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "prune", abstract: "Remove unused images, build cache and, optionally, volumes.",
        discussion: """
            Runs on every node. Keeps everything that an app needs, either now or for a
            rollback, and the cache of a running build. Container files and logs are
            deleted automatically with their tasks. Lists the items to remove, then asks
            for confirmation.
            """,
        examples: "system prune", "system prune --all --volumes --dry-run")

    @Flag(help: "Also delete anonymous volumes that no app mounts, including their data.")
    var volumes = false
    @OptionGroup var prune: PruneOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws { try await prune.run(global, withVolumes: volumes, withCaches: true) }
}

struct ImagePrune: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "prune", abstract: "Remove unused images from all nodes.",
        discussion: """
            Keeps the images that an app needs for a rollback to an earlier release.
            Without --all, it also keeps the images that no registry has.
            """,
        examples: "image prune")

    @OptionGroup var prune: PruneOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws { try await prune.run(global, withVolumes: false) }
}

struct PruneOptions: ParsableArguments {
    @Flag(help: "List the items that would be removed, without removing them.")
    var dryRun = false
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @Flag(name: .shortAndLong, help: "Also remove what cannot come back: named volumes, and imported or built images.")
    var all = false

    /// - Parameter isWanted: which of what nobody needs goes.
    func run(
        _ global: GlobalOptions, withVolumes: Bool, withCaches: Bool = false,
        isWanted: (LeftoverView) -> Bool = { _ in true }
    ) async throws {
        let (client, output) = try global.connect()
        let query = [
            ("volumes", withVolumes ? "true" : nil), ("build_cache", withCaches ? "true" : nil),
            ("all", all ? "true" : nil),
        ]
        let found = try await client.call(SystemAPI.prunable, query: query, timeout: .seconds(120))
        var list = found.value
        list.items.removeAll { !isWanted($0) }
        let items = list.items
        for silent in found.value.silent ?? [] {
            output.note("note: skipping node `\(silent.node)`, which did not report its unused data: \(silent.why)")
        }
        if !all, items.isEmpty {
            output.note("note: named volumes and imported or built images are kept without --all")
        }
        if dryRun || items.isEmpty {
            let isAll = items.count == found.value.items.count
            try output.show(json: isAll ? found.body : Array(JSON.encode(list)), names: items.map(\.name)) {
                items.isEmpty ? "nothing to remove\n" : Self.table(items).rendered($0)
            }
            return
        }
        if !output.format.isForPrograms {
            output.terminal.writeError(
                Array(Self.table(items).rendered(Style(usesColor: output.terminal.usesErrorColor)).utf8))
        }
        try output.terminal.confirm("permanently remove \(Self.summary(items))", yes: yes)
        let gone = try await client.call(
            SystemAPI.prune, body: PruneRequest(items: items, all: all ? true : nil), timeout: .seconds(1800))
        let removed = gone.value.items.filter { $0.refusal == nil }
        try output.show(json: gone.body, names: removed.map(\.name)) { _ in
            removed.isEmpty ? "nothing was removed\n" : "removed \(Self.summary(removed))\n"
        }
        for item in gone.value.items {
            if let why = item.refusal {
                output.note("note: \(item.kind.noun) `\(item.name)` was not removed: \(why)")
            }
        }
    }

    /// `3 images and 1 volume, 1.2 GiB`
    private static func summary(_ items: [LeftoverView]) -> String {
        func count(_ kind: LeftoverView.Kind) -> String? {
            let count = items.count { $0.kind == kind }
            return count == 0 ? nil : plural(count, kind.noun)
        }
        let bytes = items.reduce(0) { $0 + $1.sizeBytes }
        var parts = [count(.image), count(.buildCache), count(.volume)].compactMap(\.self)
        if parts.count == 3 { parts = ["\(parts[0]), \(parts[1])", parts[2]] }
        return parts.joined(separator: " and ") + ", \(Format.bytes(bytes))"
    }

    private static func table(_ items: [LeftoverView]) -> Table {
        Table(["KIND", "NODE", .right("SIZE"), "NAME", "NOTE"], of: items) { item in
            let isOfDefault = item.namespace ?? ObjectKey.defaultNamespace == ObjectKey.defaultNamespace
            let origin = item.isImported == true ? "imported" : item.isBuilt == true ? "built" : nil
            return [
                Cell(item.kind.noun), Cell(item.node), .bytes(item.sizeBytes),
                Cell(isOfDefault || item.kind == .buildCache ? item.name : "\(item.namespace ?? "")/\(item.name)"),
                Cell(
                    origin == "built" && item.name.contains("@")
                        ? "untagged" : origin.map { "\($0): cannot be pulled again" }),
            ]
        }
    }
}

extension LeftoverView.Kind {
    fileprivate var noun: String { self == .buildCache ? "build cache" : rawValue }
}
