// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Transfers

struct ImageTag: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tag", abstract: "Give an image of this node another name.",
        discussion: """
            From then on the new name means this image in the whole cluster, as after an
            import: no registry is asked about it.

            Example:
              hivemind image tag app:1.2 registry:5000/team/app:1.2
            """)

    @Argument(help: "The image.", completion: .custom(completeNames)) var source: String
    @Argument(help: "Its new name.") var target: String
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var owner: ImageOwnerOption

    func run() async throws {
        let output = try global.result()
        let image = try await owner.client(global).call(
            ImageAPI.tag, body: TagImageRequest(image: source, target: target))
        try output.show(json: image.body, names: [image.value.name]) { _ in
            "`\(source.printable)` is also `\(image.value.name.printable)`\n"
        }
        output.next(PushWay(target) == .registry ? "image push \(target)" : "app deploy NAME --image \(target)")
    }
}
