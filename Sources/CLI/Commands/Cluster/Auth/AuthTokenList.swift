// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AuthTokenList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List API tokens, without their secret values.", example: "auth token ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output = try global.result()
        let list = try await global.client().call(TokenAPI.list)
        let items = list.value.items
        let now = output.terminal.now()
        var table = Table(
            ["ID", "NAME", "ROLE", "NAMESPACE", "EXPIRES", "WITHOUT", .wide("ROTATES"), .wide("ROTATED")], of: items
        ) { token in
            [
                Cell(token.id), Cell(token.name), Cell(token.role), Cell(token.namespace ?? "all"),
                Cell(token.expiresAt > now ? token.expiresAt.description : "expired"),
                .list(token.without?.map(\.rawValue)),
                Cell(token.rotate.map { "every \($0)" }), Cell(token.rotatedAt?.description),
            ]
        }
        table.columns[6].isWide = items.allSatisfy { $0.rotate == nil }
        try output.show(list, name: \.id, as: table)
        output.next("auth token create", afterReading: true)
    }
}
