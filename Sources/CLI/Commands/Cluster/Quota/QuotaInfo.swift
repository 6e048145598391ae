// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct QuotaInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show the quota and usage of a namespace, by service.",
        discussion: "Also shows the usage of a namespace that has no quota.", examples: "quota info team")

    @OptionGroup var quota: QuotaArguments
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        try await EachOf.show(quota.namespaces, output) { namespace in
            let answer = try await global.client(namespace: namespace).call(QuotaAPI.get, namespace)
            let view = answer.value, services = view.services ?? []
            let whole = Table(QuotaText.columns, [QuotaText.cells(view)])
            let parts = Table(["APP", "SERVICE", "TASKS", "CPUS", "MEMORY"], of: services) { service in
                [
                    Cell(service.app), Cell(service.service), Cell("\(service.tasks)"),
                    Cell(service.cpuMillis.map { Format.cpu(millis: $0) }),
                    .bytes(service.memoryBytes),
                ]
            }
            try output.show(json: answer.body, names: [view.namespace]) { style in
                whole.rendered(style) + (services.isEmpty ? "" : "\n" + parts.rendered(style))
                    + (QuotaText.storage(view).map { "\n" + $0.rendered(style) } ?? "")
            }
            guard let limits = view.limits else {
                output.note("note: namespace `\(view.namespace)` has no quota")
                return output.next("quota set \(view.namespace) --cpus 8 --memory 16Gi")
            }
            let open = services.count {
                $0.tasks > 0
                    && (limits.cpuMillis != nil && $0.cpuMillis == nil
                        || limits.memoryBytes != nil && $0.memoryBytes == nil)
            }
            if open > 0 {
                output.note(
                    "note: \(plural(open, "service has", "services have")) no CPU or memory reservation, which the "
                        + "quota requires; existing tasks keep running, but no tasks can be added")
                output.next("app update NAME --namespace \(view.namespace) --reserve-cpu 0.25 --reserve-memory 256m")
            }
        }
    }
}
