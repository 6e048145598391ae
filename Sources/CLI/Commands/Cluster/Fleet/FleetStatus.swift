// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct FleetStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "status", abstract: "Show the link to the fleet hub.",
        discussion: """
            The state is connected, connecting, error, or disconnected if no hub is
            configured. The command exits with code 0 in every state.
            """,
        examples: "fleet status -o json")

    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let output: Output = try global.result()
        let answer: Answer<FleetView> = try await global.client().call(FleetAPI.get, query: read.query)
        try output.show(
            answer, names: answer.value.name.map { [$0] } ?? [],
            as: Self.block(answer.value, now: output.terminal.now()))
        guard answer.value.state == .disconnected else { return }
        output.note("this cluster is not connected to a hub")
        output.next("fleet connect URL --name NAME --token-stdin")
    }

    static func block(_ view: FleetView, now: Timestamp) -> Block {
        var block = Block()
        block.add("state", view.state.rawValue, view.connected ? .good : view.state == .error ? .bad : .plain)
        let labels: [String]? = view.labels?.map { "\($0.key)=\($0.value)" }.sorted()
        let fields: [(label: String, text: String?)] = [
            ("hub", view.url), ("name", view.name), ("role", view.role?.rawValue), ("namespace", view.namespace),
            ("labels", labels?.joined(separator: ", ")), ("agent id", view.agentId), ("node", view.node),
            ("last contact", Format.age(view.lastContactAt, now: now).map { "\($0) ago" }),
            ("latency", view.latencyMilliseconds.map { "\($0) ms" }), ("error", view.error), ("hint", view.hint),
        ]
        for field in fields { block.add(field.label, field.text?.printable) }
        return block
    }
}
