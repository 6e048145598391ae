// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct QuotaDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete the quota of a namespace.", example: "quota rm team --yes")

    @OptionGroup var quota: QuotaArguments
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        let names = quota.namespaces
        let kind = names.count == 1 ? "the quota of namespace" : "the quotas of namespaces"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await global.client(namespace: name).send(QuotaAPI.delete, name)
            try output.report(reply, name: name, "quota of namespace `\(name)` deleted")
        }
        output.next("quota ls")
    }
}
