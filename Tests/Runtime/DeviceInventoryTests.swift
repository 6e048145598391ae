// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

/// Devices of a node, read from specifications as vendors write them.
struct DeviceInventoryTests {
    /// A machine below a directory, with its specifications in `etc` and `run`.
    private struct Machine {
        let directory: TemporaryDirectory

        init() throws {
            directory = try TemporaryDirectory("dev")
            for name in ["etc", "run", "dev/dri"] { _ = try directory.subdirectory(name) }
        }

        func add(_ files: [String]) throws { for file in files { try directory.write("", to: file) } }

        func card(_ number: Int, _ model: String) throws {
            let path = "proc/driver/nvidia/gpus/0000:0\(number + 1):00.0"
            _ = try directory.subdirectory(path)
            try directory.write(
                """
                Model: \t\t \(model)
                IRQ:   \t\t 5\(number)
                GPU UUID: \t GPU-\(number)
                Bus Type: \t PCIe
                Bus Location: \t 0000:0\(number + 1):00.0
                Device Minor: \t \(number)
                GPU Excluded:\t No
                """, to: "\(path)/information")
        }

        var inventory: DeviceInventory {
            DeviceInventory([directory.file("etc"), directory.file("run")], root: directory.path) { [0: 24 << 30] }
        }
    }

    /// `nvidia-ctk cdi generate` of two cards: each by number and by serial number, and all of them together.
    private static let nvidia = """
        ---
        cdiVersion: 0.5.0
        containerEdits:
          deviceNodes:
          - path: /dev/nvidia-uvm
          - path: /dev/nvidiactl
          env:
          - NVIDIA_VISIBLE_DEVICES=void
          hooks:
          - args:
            - nvidia-cdi-hook
            - update-ldcache
            - --folder
            - /usr/lib/x86_64-linux-gnu
            hookName: createContainer
            path: /usr/bin/nvidia-cdi-hook
          mounts:
          - containerPath: /usr/bin/nvidia-smi
            hostPath: /usr/bin/nvidia-smi
            options:
            - ro
            - nosuid
            - nodev
            - rbind
            - rprivate
        devices:
        - containerEdits:
            deviceNodes:
            - path: /dev/nvidia0
            - path: /dev/dri/renderD128
          name: "0"
        - containerEdits:
            deviceNodes:
            - path: /dev/nvidia0
            - path: /dev/dri/renderD128
          name: GPU-4cf8db2d-06c0-7d70-1a51-e59b25b2c16c
        - containerEdits:
            deviceNodes:
            - path: /dev/nvidia1
            - path: /dev/dri/renderD129
          name: "1"
        - containerEdits:
            deviceNodes:
            - path: /dev/nvidia1
            - path: /dev/dri/renderD129
          name: GPU-4404041a-04cf-1ccf-9e70-f139a9b1e23c
        - containerEdits:
            deviceNodes:
            - path: /dev/nvidia0
            - path: /dev/nvidia1
            - path: /dev/dri/renderD128
            - path: /dev/dri/renderD129
          name: all
        kind: nvidia.com/gpu
        """

    @Test func `cards are counted once, however many names they have, with their model`() throws {
        let machine = try Machine()
        defer { machine.directory.remove() }
        try machine.directory.write(Self.nvidia, to: "etc/nvidia.yaml")
        try machine.add(["dev/nvidia0", "dev/nvidia1", "dev/dri/renderD128", "dev/dri/renderD129"])
        try machine.card(0, "NVIDIA GeForce RTX 3090")
        try machine.card(1, "Tesla T4")
        expectEqual(
            machine.inventory.read(),
            [
                NodeDevice(
                    name: "nvidia.com/gpu=0", aliases: ["nvidia.com/gpu=GPU-4cf8db2d-06c0-7d70-1a51-e59b25b2c16c"],
                    model: "NVIDIA GeForce RTX 3090", memoryBytes: 24 << 30),
                NodeDevice(
                    name: "nvidia.com/gpu=1", aliases: ["nvidia.com/gpu=GPU-4404041a-04cf-1ccf-9e70-f139a9b1e23c"],
                    model: "Tesla T4"),
            ])
    }

    @Test func `cards that no specification names are told of, with what helps`() throws {
        let machine = try Machine()
        defer { machine.directory.remove() }
        expectEqual(machine.inventory.unnamedCards(), nil)
        try machine.card(0, "Tesla T4")
        let reason = try #require(machine.inventory.unnamedCards())
        #expect(machine.inventory.read().isEmpty && reason.message.contains("Tesla T4"))
        expectEqual(reason.hint?.contains("nvidia-ctk cdi generate"), true)
        try machine.directory.write(Self.nvidia, to: "etc/nvidia.yaml")
        expectEqual(machine.inventory.unnamedCards(), nil)
    }

    @Test func `what changes in the files is seen, and a card that is gone is not there`() throws {
        let machine = try Machine()
        defer { machine.directory.remove() }
        let inventory = machine.inventory
        #expect(inventory.read().isEmpty)
        try machine.directory.write(Self.nvidia, to: "etc/nvidia.yaml")
        try machine.add(["dev/nvidia0", "dev/nvidia1", "dev/dri/renderD128", "dev/dri/renderD129"])
        expectEqual(inventory.read().count, 2)
        try FileManager.default.removeItem(atPath: machine.directory.file("dev/nvidia1"))
        expectEqual(inventory.read().map(\.name), ["nvidia.com/gpu=0"])
        try FileManager.default.removeItem(atPath: machine.directory.file("etc/nvidia.yaml"))
        #expect(inventory.read().isEmpty)
    }

    @Test func `a JSON file counts as well, and the kernel tells how much memory a card of AMD has`() throws {
        let machine = try Machine()
        defer { machine.directory.remove() }
        // As `amd-ctk cdi generate` writes it.
        try machine.directory.write(
            """
            {
              "cdiVersion": "0.6.0",
              "kind": "amd.com/gpu",
              "devices": [
                {"name": "0", "containerEdits": {"deviceNodes": [
                  {"path": "/dev/dri/card1"}, {"path": "/dev/dri/renderD128"}]}},
                {"name": "all", "containerEdits": {"deviceNodes": [
                  {"path": "/dev/dri/card1"}, {"path": "/dev/dri/renderD128"}]}}
              ],
              "containerEdits": {"deviceNodes": [{"path": "/dev/kfd"}]}
            }
            """, to: "run/amd.json")
        try machine.add(["dev/dri/card1", "dev/dri/renderD128"])
        _ = try machine.directory.subdirectory("sys/class/drm/renderD128/device")
        try machine.directory.write("68702699520\n", to: "sys/class/drm/renderD128/device/mem_info_vram_total")
        try machine.directory.write("\n", to: "sys/class/drm/renderD128/device/product_name")
        expectEqual(machine.inventory.read(), [NodeDevice(name: "amd.com/gpu=0", memoryBytes: 68_702_699_520)])
    }

    @Test func `of one name in two directories the later one counts, in two files of one directory none`() throws {
        let machine = try Machine()
        defer { machine.directory.remove() }
        func card(_ name: String, _ path: String) -> String {
            """
            cdiVersion: 0.6.0
            kind: x.com/y
            devices: [{name: "\(name)", containerEdits: {deviceNodes: [{path: \(path)}]}}]
            """
        }
        try machine.add(["dev/a", "dev/b", "dev/c"])
        try machine.directory.write(card("0", "/dev/gone"), to: "etc/first.yaml")
        try machine.directory.write(card("0", "/dev/a"), to: "run/first.yaml")
        try machine.directory.write(card("1", "/dev/b"), to: "etc/second.yaml")
        try machine.directory.write(card("1", "/dev/c"), to: "etc/third.yaml")
        try machine.directory.write(card("2", "/dev/c"), to: "etc/fourth.yml")
        try machine.directory.write("kind: [", to: "etc/broken.yaml")
        expectEqual(machine.inventory.read().map(\.name), ["x.com/y=0"])
    }

    @Test(.enabled(if: ContainerdHost.isUsable, ContainerdHost.reason), .timeLimit(.minutes(5)))
    func `a container has the devices of its specification, and not those of another task`() async throws {
        try await ContainerdFixture.run { fixture in
            let directory = "\(fixture.directory)/cdi"
            try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
            let text = """
                cdiVersion: 0.6.0
                kind: example.com/card
                containerEdits: {env: [DRIVER=9], additionalGids: [44]}
                devices:
                  - {name: "0", containerEdits: {deviceNodes: [{path: /dev/card0, hostPath: /dev/null}], env: [CARD=0]}}
                  - {name: "1", containerEdits: {deviceNodes: [{path: /dev/card1, hostPath: /dev/zero}], env: [CARD=1]}}
                """
            try Data(text.utf8).write(to: URL(filePath: "\(directory)/card.yaml"))
            await expectEqual(fixture.runtime.devices().map(\.name), ["example.com/card=0", "example.com/card=1"])
            let spec = fixture.spec(
                "card",
                ["/bin/sh", "-c", "echo $DRIVER $CARD $(ls /dev | grep card); id -G; echo END"]
            ) { $0.options = ContainerOptions(devices: [DeviceSpec(source: "example.com/card=1")]) }
            let lines = try await fixture.output(of: spec).split(separator: "\n")
            expectEqual(lines.first, "9 1 card1", "\(lines)")
            expectEqual(lines.dropFirst().first?.split(separator: " ").contains("44"), true, "\(lines)")
        }
    }
}
