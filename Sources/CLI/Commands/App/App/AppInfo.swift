// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppInfo: WatchableVerb {
    package static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show an app, its last rollout and its tasks.", example: "app info web")

    @OptionGroup package var apps: NamesArgument
    @OptionGroup package var watch: WatchOption
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var read: ReadOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func show() async throws {
        let words = try apps.required("app")
        let output = try global.result(scope)
        try await EachOf.show(words, output) { word in
            let client = global.client(scope)
            let name = try await KindName.meant([word], client).first ?? word
            let view = try await client.call(AppAPI.get, name, query: read.query)
            var tasks: [TaskView] = []
            if !output.format.isForPrograms {
                let answer = try await client.call(TaskAPI.list, query: [("app", name)])
                tasks = answer.value.items.filter { $0.namespace == view.value.namespace }
            }
            try output.show(
                view, names: [view.value.name], as: AppText.info(view.value, tasks: tasks, now: output.terminal.now()))
            output.next("app logs \(name)", "app scale \(name) N", afterReading: true)
        }
    }
}
