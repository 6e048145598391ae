// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeRename: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rename", abstract: "Give a volume another name, while it is in use.",
        discussion: """
            Apps that use it run on, and have it under its new name, as do their earlier
            releases and its backups. A deploy that still has the old name is refused.

            Example:
              hivemind volume rename data notes
            """)

    @OptionGroup var volume: NameArgument
    @Argument(help: ArgumentHelp("Its new name.", valueName: "new-name"))
    var new: String?
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try volume.required("volume")
        guard let new else {
            throw CLIError.usage(
                "what is the volume to be called? no name is given", hint: "write `hivemind volume rename \(name) NEW`")
        }
        let output = try global.result(namespace: scope.namespace)
        let answer = try await global.client(namespace: scope.namespace).call(
            VolumeAPI.rename, name, body: RenameRequest(name: new))
        try output.show(json: answer.body, names: [new]) { _ in "volume `\(name)` is called `\(new)` now\n" }
        let users = answer.value.usedBy.map { "`\($0)`" }.joined(separator: ", ")
        if name != new, !users.isEmpty { output.note("write `\(new)` where the files of \(users) say `\(name)`") }
        output.next("volume info \(new)")
    }
}
