// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelVerify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Read all files of a model again and compare their digests.",
        discussion: """
            On every node that has them. Files that are damaged or gone are fetched by
            `model install`, once more and by themselves.

            Example:
              hivemind model verify qwen3-0-6b
            """)

    @OptionGroup var model: NameArgument
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try model.required("model")
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let first = try await client.call(WeightsAPI.verify, name)
        let watch = WeightsWatch(client: client, output: output, name: name)
        // A node that starts again forgets its check.
        let last = try await watch.follow(first, isOver: { !$0.volumes.contains { $0.check?.isOver == false } }) {
            view in
            view.volumes.compactMap { volume in
                guard let check = volume.check else { return nil }
                let share =
                    output.terminal.isErrorTTY
                    ? Format.share(check.checkedBytes, of: view.sizeBytes)
                    : WeightsWatch.tenths(check.checkedBytes, of: view.sizeBytes)
                return (key: volume.volume, text: "  \(volume.volume) on \(volume.node): \(share) checked")
            }
        }
        guard let last else {
            throw CLIError(
                .interrupted, "stopped waiting; the nodes go on checking",
                hint: "hivemind model info \(name) shows the result")
        }
        try Self.check(last.value)
        let checked = last.value.volumes.count { $0.check != nil }
        try output.show(json: last.body, names: [name]) { _ in
            "all \(last.value.fileCount) files of `\(name)` are as they should be in \(checked) volume\(checked == 1 ? "" : "s")\n"
        }
    }

    private static func check(_ view: WeightsView) throws {
        for volume in view.volumes {
            let place = "volume `\(volume.volume)` on `\(volume.node)`"
            if let damaged = volume.check?.damaged, !damaged.isEmpty {
                let names = damaged.prefix(5).map { "`\($0)`" }.joined(separator: ", ")
                throw CLIError(
                    .general, "\(damaged.count) files in \(place) are damaged or gone: \(names)",
                    hint: "fetch them again: hivemind model install \(view.model) --name \(view.name)")
            }
            if let reason = volume.check?.reason {
                throw CLIError(
                    .general, "\(place) was not checked: \(reason.message)", hint: reason.hint ?? "run it again")
            }
        }
        guard view.volumes.allSatisfy({ $0.check == nil }) else { return }
        throw CLIError(
            .general, "no node says what came of the check", hint: "one may have started again; run it again")
    }
}
