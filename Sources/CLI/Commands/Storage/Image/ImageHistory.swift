// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ImageHistory: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history", abstract: "Show the build history of an image on this node.",
        discussion:
            "Lists the newest step first. -o wide shows each step in full.\n\nExample:\n  hivemind image history "
            + "nginx:1.27"
    )

    @OptionGroup var image: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    func run() async throws {
        let name = try image.required("image")
        let output = try global.result()
        let image = try await owner.client(global).call(ImageAPI.details, query: [("name", name)])
        let steps = Array(image.value.history.reversed())
        try output.show(encoding: steps, names: steps.map(\.createdBy)) {
            Self.table(steps, now: output.terminal.now()).rendered($0)
        }
    }

    static func table(_ steps: [ImageDetails.Step], now: Timestamp) -> Table {
        Table(["AGE", .right("SIZE"), "CREATED BY"], of: steps) { step in
            let words = step.createdBy.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            return [
                .age(step.createdAt, now: now), .bytes(step.sizeBytes),
                Cell(words.isEmpty ? step.comment : words),
            ]
        }
    }
}
