// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AppHistory: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "history", abstract: "List an app's recent releases and their results.",
        discussion: """
            The last ten releases are kept. Changes are relative to the previous release;
            `hivemind app diff` shows them field by field.
            """,
        examples: "app history web")

    @OptionGroup var app: AppNameArgument
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let name = try app.required()
        let output = try global.result(scope)
        let releases = try await global.client(scope).call(AppAPI.releases, name, query: read.query)
        let now = output.terminal.now()
        try output.show(json: releases.body, names: releases.value.items.map { String($0.release) }) {
            Self.table(releases.value.items, now: now).rendered($0) + Self.logs(releases.value.items)
        }
        guard releases.value.items.count > 1 else { return }
        if releases.value.items.first?.state == .rolledBack {
            output.next("app diff \(name)", "why \(name)", afterReading: true)
        } else {
            output.next("app diff \(name)", "app rollback \(name)", afterReading: true)
        }
    }

    /// The last log lines of releases that failed.
    static func logs(_ releases: [ReleaseView]) -> String {
        releases.map { release in
            guard let lines = release.log else { return "" }
            return "\nlast log lines of the failed task of release \(release.release):\n"
                + lines.map { "  | \($0.printable)\n" }.joined()
        }.joined()
    }

    static func table(_ releases: [ReleaseView], now: Timestamp) -> Table {
        let commits: Int = releases.count { $0.commit != nil }
        // The commit names the release. The image stays in view if a release came from elsewhere.
        let image = Table.Column("IMAGE", wide: commits > 0 && commits == releases.count)
        return Table(
            ["RELEASE", "AGE", .init("COMMIT", shown: commits > 0), image, "RESULT", "BY", "CHANGES"], of: releases
        ) { release in
            var words = (release.changes ?? []).map(Format.change)
            if let number = release.rollbackTo { words.insert("rollback to \(number)", at: 0) }
            if release.state == .running {
                let command = "waiting for `rollout promote` or `rollout abort`"
                if let canary = release.canary { words.append("canary of \(canary): \(command)") }
                if release.rest == .paused { words.append("paused: waiting for `rollout resume`") }
            }
            if let reason = release.reason {
                words.append(reason.code == .stopped ? "aborted manually" : "failed: \(reason.message)")
            }
            let state = release.state?.rawValue
            let commit: [Substring] = [release.commit?.prefix(12), release.subject?.prefix(40)].compactMap(\.self)
            return [
                Cell(release.release), .age(release.createdAt, now: now),
                Cell(commit.joined(separator: " ")), Cell(release.mainImage ?? release.image),
                state.map(Cell.state) ?? Cell(nil), Cell(release.author), Cell(words.joined(separator: "; ")),
            ]
        }
    }
}
