// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct ImageOutdated: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "outdated", abstract: "List services whose image has a newer version.",
        discussion: """
            Asks each registry which digest a service's tag has now. Registries do not
            count these requests as pulls. Skips images that are pinned to a digest,
            built or imported. To update a service on a schedule, set `auto_update` under
            `x-hivemind` in its Compose file.
            """,
        examples: "image outdated", "image outdated shop -o json")

    @Argument(help: "Check only this app.") var app: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(scope)
        let list = try await global.client(scope).call(
            UpdateAPI.outdated, query: [("app", app)], timeout: .seconds(120))
        let items = list.value.items
        let unchecked = list.value.unchecked ?? []
        try output.show(json: list.body, names: items.map { "\($0.app)/\($0.service)" }) { style in
            guard items.isEmpty else { return Self.table(items, isWide: style.isWide).rendered(style) }
            return unchecked.isEmpty ? "all images are up to date\n" : "no newer image was found\n"
        }
        for item in unchecked {
            let app = ObjectKey(namespace: item.namespace, name: item.app)
            var reason = item.reason
            reason.message = "cannot check service `\(item.service)` of app `\(app)`: \(reason.message)".printable
            output.warn(reason)
        }
        guard let first = items.first(where: { $0.hold == nil && $0.container == nil }) else { return }
        let service = first.service == first.app ? "" : " --service \(first.service)"
        let key = ObjectKey(namespace: first.namespace, name: first.app)
        let namespace = output.context.contains("--namespace") ? "" : key.namespaceFlag
        output.next("app update \(first.app)\(service) --image \(first.image)\(namespace)", afterReading: true)
    }

    private static func table(_ items: [OutdatedImage], isWide: Bool) -> Table {
        func digest(_ text: String) -> Cell { Cell(isWide ? text : Format.digest(text)) }
        return Table(["NAMESPACE", "APP", "SERVICE", "IMAGE", "DIGEST", "LATEST", "UPDATE"], of: items) { item in
            [
                Cell(item.namespace), Cell(item.app), Cell(item.service + (item.container.map { "/\($0)" } ?? "")),
                Cell(item.image), digest(item.digest), digest(item.latestDigest), update(of: item),
            ]
        }
    }

    private static func update(of item: OutdatedImage) -> Cell {
        switch item.hold {
        case .database: return Cell("manual: it is a database")
        case .rolledBack: return Cell("manual: it was rolled back", .bad)
        case .stopped: return Cell("not while the app has stopped parts")
        case .grantEnded: return Cell("paused: see `hivemind auth grant ls`", .bad)
        case nil:
            if let failure = item.failure { return Cell("failed: \(failure.message)".printable, .bad) }
            return Cell(item.nextUpdateAt.map { "at \($0)" } ?? "manual")
        }
    }
}
