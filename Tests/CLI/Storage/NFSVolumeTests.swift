// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Model
import Testing

@testable import Parse

@Suite struct NFSVolumeTests {
    private static let export = NFSExport(server: "nas", path: "/x", options: ["soft", "nfsvers=4"])

    @Test func `the words of Docker name an export, and are written again`() throws {
        let text =
            #"type=volume,src=a,dst=/d,volume-opt=type=nfs4,volume-opt=device=:/x,"volume-opt=o=addr=nas,ro,soft""#
        let wanted = MountSpec(source: .nfs(Self.export), target: "/d", readOnly: true)
        try expectEqual(MountParser.mount(text, directory: "/"), wanted)
        let options = DriverOptions(export: Self.export, isReadOnly: true)
        try expectEqual(DriverOptions(options.written), options)
        let flag = String(options.flag(target: "/d").dropFirst().dropLast())
        try expectEqual(MountParser.mount(flag, directory: "/"), wanted)
        try expectEqual(DriverOptions(["type": "nfs", "device": "[fd00::1]:/x"]).export.server, "fd00::1")
    }

    @Test(arguments: [
        (["type=nfs", "device=:/x"], "server is missing"), (["type=nfs", "o=addr=nas"], "no `device`"),
        (["type=nfs", "o=addr=nas", "device=x"], "absolute"), (["type=cifs", "o=password=sesame"], "password"),
        (["type=ext4"], "ext4"),
    ])
    func `what cannot be mounted is refused`(pairs: [String], words: String) {
        let error = #expect(throws: CLIError.self) { _ = try DriverOptions(pairs: pairs) }
        expectEqual(error?.message.contains(words), true)
        expectEqual(error?.message.contains("sesame"), false)
    }

    @Test func `an export binds to no node, and its writers take turns`() {
        var spec = ServiceSpec(name: "a", image: "a")
        spec.mounts = [MountSpec(source: .nfs(Self.export), target: "/d")]
        #expect(!spec.isBoundToNodes)
        #expect(spec.writesExport)
    }
}
