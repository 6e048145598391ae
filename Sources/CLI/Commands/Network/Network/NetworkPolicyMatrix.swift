// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NetworkPolicyMatrixCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "matrix", abstract: "Show which services can connect to each other.",
        discussion: """
            Takes namespaces, Compose networks and policies into account. A service can
            always connect to itself, and nodes can connect to every service. Outgoing
            connections are shown only if an egress policy applies.
            """,
        examples: "network policy matrix", "network policy matrix -o json")

    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(scope)
        let matrix = try await global.client(scope).call(NetworkPolicyAPI.matrix, query: read.query)
        let items = matrix.value.items
        let table = Self.table(items)
        try output.show(json: matrix.body, names: items.map { "\($0.app)/\($0.service)" }) {
            items.isEmpty ? "no apps\n" : table.rendered($0)
        }
        output.next("network policy create NAME --to APP --from APP", afterReading: true)
    }

    private static func table(_ items: [NetworkMatrixView.Item]) -> Table {
        let isLimited = items.contains { $0.limitedBy != nil }
        return Table(
            [
                .namespace(items.map(\.namespace)), "SERVICE", "CALLED BY", "CLIENTS OUTSIDE", "OTHERS REFUSED BY",
                .init("CALLS", shown: isLimited), .init("LIMITED BY", shown: isLimited),
            ], of: items
        ) { item in
            [
                Cell(item.namespace), Cell("\(item.app)/\(item.service)"), Cell(names(item.callers, item)),
                Cell(clients(of: item)), .list(item.refusedBy),
                Cell(names(item.calls, item, outside: item.reaches ?? [])),
                .list(item.limitedBy),
            ]
        }
    }

    /// - Parameter outside: ranges of addresses, which follow the services.
    private static func names(
        _ others: [NetworkMatrixView.Caller]?, _ item: NetworkMatrixView.Item, outside: [String] = []
    ) -> String {
        guard let others else { return "all" }
        let names = others.map { text($0, item) } + outside
        return names.isEmpty ? "no others" : names.joined(separator: ", ")
    }

    private static func text(_ other: NetworkMatrixView.Caller, _ item: NetworkMatrixView.Item) -> String {
        let place = other.namespace == item.namespace ? "" : "\(other.namespace)/"
        let ports = other.ports.map { ":\($0.joined(separator: ","))" } ?? ""
        if other.app == "*" { return "namespace:\(other.namespace)\(ports)" }
        return "\(place)\(other.app)/\(other.service)\(ports)"
    }

    /// Whom its published ports let in, should it have any.
    static func clients(of item: NetworkMatrixView.Item) -> String {
        guard let clients = item.clients else { return "all" }
        return clients.isEmpty ? "none" : clients.joined(separator: ", ")
    }
}
