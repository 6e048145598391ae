// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct QuotaList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List quotas and their usage.", example: "quota ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let quotas = try await global.client(scope).call(QuotaAPI.list, query: read.query)
        let items = quotas.value.items
        let kinds = QuotaText.listedKinds(items)
        let stored = kinds.map { Table.Column(stringLiteral: QuotaText.name($0).uppercased()) }
        let table = Table(
            ["NAMESPACE"] + QuotaText.columns + stored, of: items
        ) { quota in
            [Cell(quota.namespace)] + QuotaText.cells(quota) + kinds.map { QuotaText.cell($0, of: quota) }
        }
        try output.show(quotas, name: \.namespace, as: table)
        guard let first = items.first else { return output.next("quota set NAMESPACE --cpus 8 --memory 16Gi") }
        output.next("quota info \(first.namespace)", afterReading: true)
    }
}
