// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelVerify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "verify", abstract: "Verify the checksums of a model's files.",
        discussion: """
            Reads all files on every node that has them. Run `model install` again to
            download only the damaged or missing files.
            """,
        examples: "model verify qwen3-0-6b")

    @OptionGroup var model: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try model.required("model")
        let (client, output) = try global.connect(scope)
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
                .interrupted, "stopped waiting; the verification continues on the nodes",
                hint: "run `hivemind model info \(name)\(scope.flag)` to see the result")
        }
        try Self.check(last.value)
        let checked = last.value.volumes.count { $0.check != nil }
        try output.report(
            last, name: name,
            "verified \(plural(last.value.fileCount, "file")) of model `\(name)` in \(plural(checked, "volume"))")
    }

    private static func check(_ view: WeightsView) throws {
        for volume in view.volumes {
            let place = "volume `\(volume.volume)` on `\(volume.node)`"
            if let damaged = volume.check?.damaged, !damaged.isEmpty {
                let names = damaged.prefix(5).quotedList
                throw CLIError(
                    .general, "\(place) has \(plural(damaged.count, "damaged or missing file")): \(names)",
                    hint:
                        "download the files again: hivemind model install \(view.model) --name "
                        + "\(view.name)\(ObjectKey.flag(namespace: view.namespace))"
                )
            }
            if let reason = volume.check?.reason {
                throw CLIError(
                    .general, "cannot verify \(place): \(reason.message)", hint: reason.hint ?? "run the command again")
            }
        }
        let hint: String = "the node may be busy or have restarted; run the command again"
        if view.volumes.allSatisfy({ $0.check == nil }) {
            throw CLIError(.general, "no node reported a verification result", hint: hint)
        }
        if let silent = view.volumes.first(where: { $0.phase == .ready && $0.check == nil }) {
            throw CLIError(.general, "node `\(silent.node)` reported no result for `\(silent.volume)`", hint: hint)
        }
    }
}
