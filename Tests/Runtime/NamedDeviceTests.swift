// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

/// Devices by the names that specifications of the node give them.
struct NamedDeviceTests {
    private static let yaml = """
        cdiVersion: 0.6.0
        kind: example.com/card
        containerEdits:
          env: [CARD_DRIVER=9]
          hooks:
            - {hookName: createContainer, path: /usr/bin/true, args: [true, update]}
        devices:
          - name: "0"
            containerEdits:
              deviceNodes: [{path: /dev/card0, hostPath: /dev/null}]
              mounts: [{hostPath: /usr/lib/card, containerPath: /usr/lib/card, options: [ro, rbind]}]
          - name: "1"
            containerEdits:
              deviceNodes: [{path: /dev/card1, hostPath: /dev/zero, permissions: r}]
              env: [CARD=1]
        """

    private func edits(_ names: [String], in directory: String, uid: UInt32 = 0) throws -> NamedDevices.Edits {
        var service = ServiceSpec(name: "web", image: "web:1")
        service.options = ContainerOptions(devices: names.map { DeviceSpec(source: $0) })
        let user = OCIDocument.User(uid: uid, gid: uid, additionalGids: [uid])
        return try NamedDevices.edits(for: service, user: user, in: ["/nowhere", directory])
    }

    @Test func `a name brings devices, mounts, variables and hooks`() throws {
        let directory = try TemporaryDirectory("cdi")
        defer { directory.remove() }
        try directory.write(Self.yaml, to: "card.yaml")
        try directory.write("no: [yaml", to: "broken.yaml")
        try directory.write(#"{"kind": "example.com/toy", "devices": [{"name": "all"}]}"#, to: "toy.json")
        let one = try edits(["example.com/card=1", "/dev/null"], in: directory.path)
        expectEqual(one.devices.map(\.node.path), ["/dev/card1"])
        expectEqual(one.devices.map(\.permissions), ["r"])
        expectEqual(one.environment, ["CARD_DRIVER=9", "CARD=1"])
        #expect(one.mounts.isEmpty)
        expectEqual(one.hooks?["createContainer"]?.map(\.path), ["/usr/bin/true"])
        let all = try edits(["example.com/card=all"], in: directory.path)
        expectEqual(all.devices.map(\.node.path), ["/dev/card0", "/dev/card1"])
        expectEqual(all.mounts.count, 1)
        try expectEqual(edits(["example.com/toy=all"], in: directory.path), NamedDevices.Edits())
        try expectEqual(edits([], in: directory.path), NamedDevices.Edits())
        for name in ["example.com/card=7", "other.com/card=0"] {
            let error = #expect(throws: RuntimeError.self) { try edits([name], in: directory.path) }
            expectEqual(error?.reason.code, .mountSourceMissing)
            expectEqual(error?.reason.message.contains(name), true)
        }
        expectEqual(
            NamedDevices.Catalogue([directory.path]).names,
            [
                "example.com/card=0", "example.com/card=1", "example.com/toy=all",
            ])
    }

    private static let details = """
        cdiVersion: 0.7.0
        kind: example.com/card
        containerEdits:
          additionalGids: [0, 44]
        devices:
          - name: render
            containerEdits:
              additionalGids: [44, 109]
              deviceNodes:
                - {path: /dev/plain, hostPath: /dev/null, permissions: ""}
                - {path: /dev/owned, hostPath: /dev/zero, uid: 0, gid: 109, fileMode: 8624}
                - {path: /dev/described, hostPath: /nowhere, type: c, major: 226, minor: 128}
              mounts:
                - {hostPath: /usr/lib/card, containerPath: /run/card/lib, options: [ro]}
                - {hostPath: tmpfs, containerPath: /run/card, type: tmpfs}
          - name: gone
            containerEdits:
              deviceNodes: [{path: /dev/no-such-card}]
        """

    @Test func `a container without root gets the groups and the ownership that it needs to open a device`() throws {
        let directory = try TemporaryDirectory("cdi")
        defer { directory.remove() }
        try directory.write(Self.details, to: "card.yaml")
        let found = try edits(["example.com/card=render"], in: directory.path, uid: 1000)
        expectEqual(found.groups, [44, 109])
        expectEqual(found.devices.map(\.node.uid), [1000, 0, 1000])
        expectEqual(found.devices.map(\.node.gid), [1000, 109, 1000])
        expectEqual(found.devices.map(\.node.fileMode), [0o666, 0o660, 0o666])
        expectEqual(found.devices.map(\.permissions), ["rwm", "rwm", "rwm"])
        expectEqual(found.devices.last?.node.major, 226)
        expectEqual(found.devices.last?.node.minor, 128)
        expectEqual(found.mounts.map(\.type), ["tmpfs", "bind"])
        expectEqual(found.mounts.map(\.options), [[], ["ro", "rbind"]])
    }

    @Test func `a missing device file is an error`() throws {
        let directory = try TemporaryDirectory("cdi")
        defer { directory.remove() }
        try directory.write(Self.details, to: "card.yaml")
        let error = #expect(throws: RuntimeError.self) { try edits(["example.com/card=gone"], in: directory.path) }
        expectEqual(error?.reason.code, .mountSourceMissing)
        expectEqual(error?.reason.message.contains("/dev/no-such-card"), true)
    }
}
