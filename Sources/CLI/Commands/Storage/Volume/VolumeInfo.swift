// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct VolumeInfo: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show details of a volume.",
        discussion: "Shows the volume's node, size and apps, and the result of its last restore\ntest.\n\nExample:\n  "
            + "hivemind volume info data")

    @OptionGroup package var volumes: NamesArgument
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var read: ReadOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let names = try volumes.required("volume")
        let output = try global.result(scope)
        try await EachOf.show(names, output) { given in
            let client = global.client(scope)
            let name = try await VolumeName.resolve(given, client, output.terminal)
            let view = try await client.call(VolumeAPI.get, name, query: read.query)
            let volume = view.value
            let users = try await VolumeUsers.names(of: [volume], client)[0]
            var block = Block()
            block.add("volume", volume.name)
            block.add("namespace", volume.namespace)
            block.add("driver", volume.driver)
            block.add("node", volume.node)
            block.add("lost", volume.oldCopyOf == nil ? volume.lost?.message : nil)
            block.add("hint", volume.oldCopyOf == nil ? volume.lost?.hint : nil)
            block.add("data ID", volume.dataId?.raw)
            block.add("old copy of", volume.oldCopyOf)
            volume.standby?.describe(in: &block)
            block.add("path", volume.path)
            block.add("limit", volume.sizeBytes > 0 ? Format.bytes(volume.sizeBytes) : "none")
            block.add("used", volume.usedBytes.map { Format.bytes($0) })
            block.add("used by", users.isEmpty ? "no app" : users.joined(separator: ", "))
            block.add(
                "restore test",
                volume.proof.map { proof in
                    let age = Format.age(proof.at, now: output.terminal.now()).map { "\($0) ago" } ?? "\(proof.at)"
                    return "\(age), `\(proof.path)` "
                        + (proof.reason.map { "cannot be restored: \($0.message)" }
                            ?? "can be restored: \(BackupNow.text(proof))")
                })
            block.add("age", Format.age(volume.createdAt, now: output.terminal.now()))
            try output.show(view, names: [name], as: block)
            output.next(
                volume.usedBy.first.map { "app info \($0)" } ?? "volume delete \(name)", afterReading: true)
        }
    }
}
