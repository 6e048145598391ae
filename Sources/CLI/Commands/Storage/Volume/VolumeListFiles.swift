// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeListFiles: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "ls-files", abstract: "List the files in a volume.",
        discussion: """
            Lists the first 1000 entries of one directory, sorted by name. Works for a
            volume on any node. Symbolic links are listed but never followed outside the
            volume.
            """,
        examples: "volume ls-files data", "volume ls-files data uploads/2026")

    @OptionGroup var volume: NameArgument
    @Argument(help: "Directory or file to list, relative to the volume's root.")
    var path: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try await VolumeName.resolve(
            try volume.required("volume"), global.client(scope), Terminal.current)
        let output = try global.result(scope)
        let answer = try await global.client(scope).call(VolumeAPI.files, name, query: [("path", path)])
        let view = answer.value
        let table = Table(["NAME", "KIND", .right("SIZE"), "CHANGED"], of: view.items) { file in
            [
                Cell(file.name), Cell(file.kind.rawValue),
                Cell(file.kind == .file ? Format.bytes(file.sizeBytes) : nil),
                Cell("\(file.modifiedAt)"),
            ]
        }
        try output.show(answer, names: view.items.map(\.name), as: table)
        if view.count > view.items.count {
            output.note(
                "note: \(plural(view.count - view.items.count, "more file")) in `\(view.path.printable)` not shown; "
                    + "to list all files, use a container that mounts the volume")
        }
    }
}
