// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct RouteList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List routes.",
        discussion: """
            -o wide also shows the last minute of traffic on all nodes: requests per
            second, responses with status 500 or above, and the app's response time. Run
            `hivemind metrics DOMAIN` for the last 30 days.

            Example:
              hivemind route ls -o wide
            """)

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        let routes = try await client.call(RouteAPI.list, query: read.query)
        let items = routes.value.items
        let now = output.terminal.now()
        let traffic = output.format == .wide && !items.isEmpty ? try await traffic(client, output) : [:]
        let inherits: Bool = items.contains { $0.inherited != nil }
        var table = Table([
            "ADDRESS", .namespace(items.map(\.namespace)), "LEADS TO", "STATE",
            inherits ? "INHERITS" : .wide("INHERITS"), .wide("LIMITS"), .wide("REQUESTS"),
            .wide("ERRORS"), .wide("ANSWERS IN"), "CERTIFICATE", "AGE",
        ])
        table.rows = items.map { route in
            let traffic = traffic[route.address.description]
            return [
                Cell(route.url), Cell(route.namespace), Cell(RouteText.goal(route)),
                Cell(
                    route.spec.maintenance == true ? "maintenance" : route.state.rawValue,
                    route.state == .ready ? .plain : .bad), Cell(route.inherited?.text), Cell(Self.limits(route.spec)),
                Cell(traffic.map { "\(UsageText.percent($0.requestsPerSecond))/s" }),
                Cell(traffic.map { "\(UsageText.percent($0.errorsPerSecond))/s" }),
                Cell(traffic?.responseMilliseconds.map(Format.milliseconds)),
                Self.certificate(route, now: now), Cell(Format.age(route.createdAt, now: now)),
            ]
        }
        try output.show(routes, name: \.address.description, as: table)
        let faults = Set(items.compactMap(\.reason)).sorted(on: \.message).prefix(3)
        // Most routes lack the same step.
        let steps = Dictionary(grouping: items.compactMap { $0.certificateWarning ?? $0.certificateReason }, by: \.hint)
        for reason in faults + steps.values.compactMap(\.first).sorted(on: \.message).prefix(3) {
            output.note("note: \(reason.message)")
            if let hint = reason.hint { output.note("hint: \(hint)") }
        }
        guard let first = items.first else { return output.next("route create DOMAIN --app NAME") }
        output.next("route check \(first.address)", afterReading: true)
    }

    /// By address.
    private func traffic(_ client: Client, _ output: Output) async throws -> [String: RouteTraffic] {
        let from = try DurationParser.since("1m", now: output.terminal.now())
        let answer = try await client.call(
            MetricsAPI.range, query: [("name", RouteTraffic.names), ("from", from.description), ("step", "10")])
        for silent in answer.value.silent ?? [] {
            output.note("note: cannot get traffic metrics from node `\(silent.node)`: \(silent.why)")
        }
        return RouteTraffic.all(answer.value)
    }

    /// Who made it, and its last day.
    private static func certificate(_ route: WebRouteView, now: Timestamp) -> Cell {
        guard let source = route.certificateSource, let end = route.certificateEndsAt else {
            return Cell(route.certificateSource)
        }
        return Cell("\(source), until \(end.description.prefix(10))", end > now ? .plain : .bad)
    }

    /// What keeps clients out.
    private static func limits(_ spec: WebRouteSpec) -> String? {
        let all = [
            spec.users.map { "users \($0)" }, spec.forwardAuth.map { "login \($0)" },
            spec.allow.map { "from \($0.map(\.description).joined(separator: " "))" },
            spec.public == true ? "public" : nil, spec.requestsPerSecond.map { "\($0)/s" },
            spec.bodyBytesMax.map { "\($0) bytes" },
        ].compactMap { $0 }
        return all.isEmpty ? nil : all.joined(separator: ", ")
    }
}
