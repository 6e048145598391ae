// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AppList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List apps.", example: "app ls -o wide")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let apps = try await global.client(scope).call(AppAPI.list, query: read.query)
        let now = output.terminal.now()
        try output.show(apps, name: \.name, as: AppText.apps(apps.value.items, now: now))
        for line in AppText.standings(apps.value.items) { output.note(line) }
        guard let first = apps.value.items.first else {
            return output.next("app deploy NAME --image IMAGE")
        }
        output.next("app info \(first.name)", afterReading: true)
    }
}
