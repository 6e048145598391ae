// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ImageTag: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "tag", abstract: "Add a name (tag) to an image on this node.",
        discussion: """
            The new name has the same owner as the image, unless you pass --namespace or
            --cluster-wide. As with an imported image, it is not looked up in a registry.
            """,
        examples: "image tag app:1.2 registry:5000/team/app:1.2", "image tag base:1 base:1 --cluster-wide")

    @Argument(help: "Existing name of the image.", completion: .custom(completeNames)) var source: String
    @Argument(help: "New name for the image.") var target: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    func run() async throws {
        let output = try global.result()
        let image = try await owner.client(global).call(
            ImageAPI.tag, body: TagImageRequest(image: source, target: target))
        try output.report(
            image, name: image.value.name, "tagged `\(source.printable)` as `\(image.value.name.printable)`")
        output.next(PushWay(target) == .registry ? "image push \(target)" : "app deploy NAME --image \(target)")
    }
}
