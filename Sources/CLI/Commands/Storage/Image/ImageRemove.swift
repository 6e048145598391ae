// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ImageRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Remove images from this node.",
        discussion:
            "Does not ask for confirmation, because an image can be pulled again.\n\nExample:\n  hivemind image "
            + "rm nginx:1.27")

    @OptionGroup var images: NamesArgument
    @Flag(name: .yes, help: .hidden)
    var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    func run() async throws {
        let names = try images.required("image")
        let output = try global.result()
        let client = owner.client(global)
        try await EachOf.run(names) { name in
            let reply = try await client.send(ImageAPI.delete, query: [("name", name)])
            try output.report(reply, name: name, "image `\(name)` removed")
        }
        output.next("image ls")
    }
}
