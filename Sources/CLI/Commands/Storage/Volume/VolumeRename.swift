// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeRename: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rename", abstract: "Rename a volume, even while it is in use.",
        discussion: """
            Apps that use the volume keep running. Their current and earlier releases and
            the volume's backups refer to the new name. A deploy that still uses the old
            name is rejected.
            """,
        examples: "volume rename data notes")

    @OptionGroup var volume: NameArgument
    @Argument(help: ArgumentHelp("New name of the volume.", valueName: "new-name"))
    var new: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try volume.required("volume")
        guard let new else {
            throw CLIError.usage(
                "no new name specified for the volume", hint: "run `hivemind volume rename \(name) NEW\(scope.flag)`")
        }
        let output = try global.result(scope)
        let answer = try await global.client(scope).call(VolumeAPI.rename, name, body: RenameRequest(name: new))
        try output.report(answer, name: new, "volume `\(name)` renamed to `\(new)`")
        let users = EachOf.list(answer.value.usedBy)
        if name != new, !users.isEmpty {
            output.note("replace `\(name)` with `\(new)` in the files that you use to deploy \(users)")
        }
        output.next("volume info \(new)")
    }
}
