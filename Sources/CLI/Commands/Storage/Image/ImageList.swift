// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
package import Model

package struct ImageList: WatchableVerb {
    package static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the images on this node.", example: "image ls")

    /// Of Docker, which hides some.
    @Flag(name: .shortAndLong, help: .hidden) var all = false
    @OptionGroup package var part: ProjectServices
    @OptionGroup package var watch: WatchOption
    @OptionGroup package var global: GlobalOptions

    package init() {}

    package func show() async throws {
        let (client, output) = try global.connect()
        let use = try await part.use(client, output.terminal)
        var images = try await client.call(ImageAPI.list, query: [("all", "true")])
        if let use {
            images.value.items = use.images(images.value.items)
            images.body = Array(try JSON.encode(images.value))
        }
        try Self.show(images, output)
        if images.value.items.isEmpty { output.next(use == nil ? "image pull IMAGE" : "up") }
    }

    static func show(_ images: Answer<ItemList<ImageSummary>>, _ output: Output) throws {
        let shown: Table = table(images.value.items, now: output.terminal.now(), isWide: output.format == .wide)
        try output.show(images, name: \.name, as: shown)
    }

    package static func table(_ images: [ImageSummary], now: Timestamp, isWide: Bool) -> Table {
        let columns: [Table.Column] = [
            "NAME", "DIGEST", .right("SIZE"), "AGE", .init("NODE", shown: images.contains { $0.node != nil }),
            .init("NAMESPACE", shown: images.contains { $0.namespace != nil }),
            .init("BUILT", shown: isWide && images.contains { $0.isBuilt == true }),
        ]
        return Table(columns, of: images) { image in
            [
                Cell(image.name), Cell(isWide ? image.digest : Format.digest(image.digest)),
                .bytes(image.sizeBytes), .age(image.createdAt, now: now), Cell(image.node),
                Cell(image.namespace), Cell(image.isBuilt == true ? "yes" : "no"),
            ]
        }
    }
}
