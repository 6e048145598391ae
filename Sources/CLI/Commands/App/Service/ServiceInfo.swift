// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ServiceInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show a service's image, endpoints, settings and tasks.", example: "service info web")

    @OptionGroup var services: NamesArgument
    @Option("App that the service belongs to (default: the app with the same name).", valueName: "name")
    var app: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try services.required("service")
        let output = try global.result(scope)
        try await EachOf.show(names, output) { name in
            let client = global.client(scope)
            let view = try await client.call(ServiceAPI.get, name, query: [("app", app)] + read.query)
            var tasks: [TaskView] = []
            if !output.format.isForPrograms {
                let answer = try await client.call(TaskAPI.list, query: [("app", view.value.app)])
                tasks = answer.value.items.filter { $0.service == name && $0.namespace == view.value.namespace }
            }
            try output.show(view, names: [name], as: AppText.info(view.value, tasks: tasks, now: output.terminal.now()))
            output.next("app logs \(view.value.app) --service \(name)", afterReading: true)
        }
    }
}
