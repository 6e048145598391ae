// SPDX-License-Identifier: Apache-2.0
import APIModel
import Compose
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Kubernetes
@testable import Parse
@testable import Projects

/// Devices that are reserved: by flags, by Compose files and manifests, and as people see them.
@Suite struct DeviceFlagTests {
    private static let gpu = DeviceReservation.gpuKind

    @Test(
        arguments: [
            ("1", DeviceReservation(kind: gpu, count: 1)), ("all", DeviceReservation(kind: gpu)),
            ("device=0,2", DeviceReservation(kind: gpu, names: ["0", "2"])),
            ("\"device=0,2\"", DeviceReservation(kind: gpu, names: ["0", "2"])),
            ("device=GPU-a", DeviceReservation(kind: gpu, names: ["GPU-a"])),
            ("driver=nvidia,count=2,\"capabilities=compute,utility\"", DeviceReservation(kind: gpu, count: 2)),
            ("driver=amd", DeviceReservation(kind: "amd.com/gpu", count: 1)),
            ("driver=amd,count=all", DeviceReservation(kind: "amd.com/gpu")),
        ] as [(String, DeviceReservation)])
    func `GPUs are asked for as Docker has it`(text: String, expected: DeviceReservation) throws {
        try expectEqual(DeviceParser.reservation(text, flag: "--gpus"), expected)
    }

    @Test(arguments: [
        (["--gpus", "0"], "not a positive number"), (["--gpus", "some"], "not a positive number"),
        (["--gpus", "count=1,device=0"], "--gpus"), (["--gpus", "driver=mine"], "--reserve-device VENDOR/CLASS=1"),
        (["--gpus", "options=x"], "unknown field `options`"), (["--gpus", ""], "a value is missing"),
        (["--reserve-device", "intel.com/npu"], "intel.com/npu=1"),
        (["--gpus", "1", "--reserve-device", "nvidia.com/gpu=1"], "specify each kind once"),
    ])
    func `what names no devices is refused before anything is asked`(flags: [String], hint: String) async {
        let daemon = FakeDaemon()
        let result = await hivemind(["app", "deploy", "web", "--image", "nginx"] + flags, daemon: daemon)
        #expect(result.status == 2 && result.err.contains(hint) && daemon.requests.isEmpty, "\(result)")
    }

    @Test func `an update changes one kind of devices, and a reset gives all of them back`() async throws {
        var spec = UpdateTests.full
        spec.resources.reservedDevices = [
            DeviceReservation(kind: "intel.com/npu", count: 1), DeviceReservation(kind: Self.gpu, count: 1),
        ]
        for (flags, expected) in [
            (
                ["--gpus", "all"],
                [DeviceReservation(kind: "intel.com/npu", count: 1), DeviceReservation(kind: Self.gpu)]
            ), (["--reset", "reserve-device"], nil),
        ] {
            let daemon = UpdateTests.daemon(Sample.app(of: spec))
            let result = await hivemind(["app", "update", "web"] + flags, daemon: daemon)
            expectEqual(result.status, 0, "\(result)")
            try expectEqual(daemon.written.first?.services.first?.resources.reservedDevices, expected)
        }
    }

    // MARK: - Files

    private func plan(_ service: String) throws -> ProjectPlan {
        let directory = try TemporaryDirectory("gpu")
        defer { directory.remove() }
        try directory.write("name: a\nservices:\n  a: {image: a, \(service)}\n", to: "compose.yaml")
        let project = try ComposeRequest(environment: [:], currentDirectory: directory.path)
            .load(LocalFiles.real.access)
        return ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
    }

    private static func deploy(_ device: String) -> String {
        "deploy: {resources: {reservations: {devices: [\(device)]}}}"
    }

    @Test(
        arguments: [
            ("gpus: all", [DeviceReservation(kind: gpu)]),
            (deploy("{driver: nvidia, count: 1, capabilities: [gpu]}"), [DeviceReservation(kind: gpu, count: 1)]),
            (deploy("{capabilities: [gpu]}"), [DeviceReservation(kind: gpu)]),
            (
                deploy("{driver: nvidia, device_ids: ['0', '3'], capabilities: [gpu]}"),
                [DeviceReservation(kind: gpu, names: ["0", "3"])]
            ),
            (
                deploy("{driver: amd, count: 1, capabilities: [gpu]}, {driver: amd, count: 2, capabilities: [gpu]}"),
                [DeviceReservation(kind: "amd.com/gpu", count: 3)]
            ),
            (
                deploy("{driver: cdi, device_ids: ['x.com/y=1', 'nvidia.com/gpu=all'], capabilities: [cdi]}"),
                [DeviceReservation(kind: gpu), DeviceReservation(kind: "x.com/y", names: ["1"])]
            ),
        ] as [(String, [DeviceReservation])])
    func `devices of a Compose file are reserved, which is said`(service: String, expected: [DeviceReservation]) throws
    {
        let plan = try plan(service)
        let spec = try #require(plan.services.first)
        expectEqual(spec.resources.reservedDevices, expected)
        expectEqual(spec.options?.devices, nil)
        #expect(plan.refused.isEmpty && plan.findings.contains { $0.message == KeyTable.devices }, "\(plan.findings)")
        _ = try Validation.app(AppSpec(key: ObjectKey(name: plan.app), services: plan.services))
    }

    @Test(arguments: [
        "{driver: mine, count: 1, capabilities: [gpu]}", "{count: 1, capabilities: [tpu]}",
        "{driver: nvidia, count: 1, capabilities: [gpu]}, {driver: nvidia, device_ids: ['0'], capabilities: [gpu]}",
    ])
    func `devices that nobody knows are refused by their key`(device: String) throws {
        try expectEqual(plan(Self.deploy(device)).refused.map(\.key), ["deploy.resources.reservations.devices"])
    }

    @Test func `GPUs of a manifest are reserved`() throws {
        let plan = try KubernetesSample.app("resources: {limits: {nvidia.com/gpu: 2}, requests: {nvidia.com/gpu: 2}}")
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        let reserved = plan.apps.first?.services.first?.resources.reservedDevices
        expectEqual(reserved, [DeviceReservation(kind: Self.gpu, count: 2)])
    }

    // MARK: - Nodes

    @Test func `a node shows its devices, who has them, and which are gone`() async {
        var node = Sample.node
        node.devices = [
            DeviceView(name: "nvidia.com/gpu=0", model: "Tesla T4", memoryBytes: 16 << 30, task: "t1"),
            DeviceView(name: "nvidia.com/gpu=1"), DeviceView(name: "nvidia.com/gpu=2", task: "t2", gone: true),
        ]
        let info = await hivemind("node", "info", "alpha", daemon: FakeDaemon().on("GET /v1/nodes/alpha", .ok(node)))
        #expect(info.out.contains("nvidia.com/gpu=0, Tesla T4, 16 GiB, task t1\n"), "\(info)")
        #expect(info.out.contains("nvidia.com/gpu=1, free\n"), "\(info)")
        #expect(info.out.contains("nvidia.com/gpu=2, missing, but assigned to task t2\n"), "\(info)")
        let daemon = FakeDaemon().on("GET /v1/nodes", .ok(Sample.list(node)))
        #expect(await hivemind("node", "ls", "-o", "wide", daemon: daemon).out.contains("1/2 nvidia.com/gpu"))
    }
}
