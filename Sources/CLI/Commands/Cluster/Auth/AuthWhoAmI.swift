// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AuthWhoAmI: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "whoami", abstract: "Show your identity and role in the cluster.", example: "auth whoami --context prod")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let who = try await global.client().call(TokenAPI.whoAmI)
        let view = who.value
        let without: String = (view.without ?? []).map(\.rawValue).joined(separator: ", ")
        let rows = [
            ("kind", view.kind), ("name", view.name), ("token", view.token ?? ""), ("role", view.role),
            ("namespace", view.namespace ?? "all"), ("without", without),
            ("expires", view.expiresAt?.description ?? "never"), ("node", view.node ?? ""),
        ].filter { !$0.1.isEmpty }
        try output.show(who, names: [view.name], as: Table(["KEY", "VALUE"], rows.map { [Cell($0.0), Cell($0.1)] }))
        output.next("auth can-i deploy app", afterReading: true)
    }
}
