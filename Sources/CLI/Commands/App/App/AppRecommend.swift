// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct AppRecommend: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "recommend", abstract: "Recommend CPU and memory limits from an app's recorded usage.",
        discussion: """
            Reads the metrics of all nodes and shows, for each service, the usage of its
            busiest replica, the recommended size and the command that applies it. CPU is
            sized for the 95th percentile and memory for the peak, each with 30 % headroom.
            OOM kills and CPU throttling raise the recommendation. It needs at least a
            minute of metrics, and changes nothing; see `hivemind app autosize`.
            """,
        examples: "app recommend web", "app recommend shop --service db --window 7d")

    @OptionGroup var app: AppNameArgument
    @Option("Show only this service.", valueName: "name") var service: String?
    @Option(
        name: [.long, .customLong("since")],
        help: ArgumentHelp(
            "How far back metrics count (default: 24h, or the window of `app autosize`).", valueName: "time"))
    var window: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try app.required()
        let output: Output = try global.result(scope)
        let seconds: Int64? = try window.map(AppAutosize.windowSeconds)
        let answer: Answer<RecommendationView> = try await global.client(scope).call(
            SizingAPI.recommend, name, query: [("service", service), ("window", seconds.map { "\($0)s" })])
        let services: [ServiceRecommendation] = answer.value.services
        try output.show(json: answer.body, names: services.map(\.service)) { style in
            services.map { service in
                let text: RecommendationText = RecommendationText(service)
                return text.heading + text.table.rendered(style) + text.details
            }.joined(separator: "\n")
        }
        for node in answer.value.silent ?? [] {
            output.note("warning: the metrics of node \(node.node) are missing: \(node.why)")
        }
        if services.allSatisfy({ $0.automatic == nil && $0.note == nil }) {
            let choice: String =
                services.count == 1 && services[0].service == name ? "" : " --service \(services[0].service)"
            output.next("app autosize \(name)\(choice) --max-cpu 2 --max-memory 1g")
        }
    }
}
