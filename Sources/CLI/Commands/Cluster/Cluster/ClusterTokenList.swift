// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterTokenList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List valid join tokens, without their secret values.", example: "cluster token ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output = try global.result()
        let list = try await global.client().call(JoinTokenAPI.list)
        let items = list.value.items
        let table = Table(["ID", "ROLE", "USES LEFT", "EXPIRES"], of: items) { token in
            [
                Cell(token.id), Cell(token.role), Cell(token.usesLeft.map { "\($0)" } ?? "any"),
                Cell(token.expiresAt.description),
            ]
        }
        try output.show(list, name: \.id, as: table)
        output.next("cluster token create", afterReading: true)
    }
}
