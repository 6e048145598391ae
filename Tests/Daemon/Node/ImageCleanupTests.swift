// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import Model
import Store
import Testing

@testable import DaemonSupport
@testable import Images
@testable import SimulatedEffects

@Suite struct ImageCleanupTests {
    private static let hour: Int64 = 3_600_000
    private static let gibibyte: Int64 = 1 << 30

    private static func room(free: Int64, of total: Int64) -> DiskRoom {
        DiskRoom(freeBytes: free * gibibyte, totalBytes: total * gibibyte)
    }

    @Test(arguments: [
        (14, 100, true), (15, 100, false),
        // 15 % of a large disk is room enough.
        (21, 1000, false), (19, 1000, true),
    ])
    func `room is made when little of the disk is free`(free: Int64, total: Int64, isDue: Bool) {
        expectEqual(ImageCleanup(room: Self.room(free: free, of: total)).isDue, isDue)
    }

    @Test func `the oldest go first, no more than needed, and none that was pulled just now`() {
        let candidates = (1...5).map { number in
            ImageCleanup.Candidate(
                name: "image\(number)", sizeBytes: 4 * Self.gibibyte,
                storedAt: Timestamp(milliseconds: Int64(6 - number) * Self.hour))
        }
        let now = Timestamp(milliseconds: 6 * Self.hour - 1)
        // 7 GiB are missing to 20.
        expectEqual(
            ImageCleanup(room: Self.room(free: 13, of: 100)).removals(candidates, now: now), ["image5", "image4"])
        expectEqual(
            ImageCleanup(room: Self.room(free: 0, of: 100)).removals(candidates, now: now),
            ["image5", "image4", "image3", "image2"])
        #expect(ImageCleanup(room: Self.room(free: 50, of: 100)).removals(candidates, now: now).isEmpty)
    }

    @Test func `what an app needs stays, and what was imported`() async throws {
        let runtime = SimulatedRuntime(now: { Timestamp(milliseconds: 0) })
        for image in ["web:1", "web:2", "old:1"] {
            try await runtime.pull(image: image, digest: try await runtime.resolve(image: image).digest)
        }
        _ = try await runtime.importImages(archive: "/archive", name: "only:1")
        let state = try StateMachine(path: nil)
        let services = [ServiceSpec(name: "web", image: "web:2")]
        let changes: [Change] = [
            .raiseLevel(RaiseLevel(level: .newest)),
            .putApp(PutApp(spec: AppSpec(key: ObjectKey(name: "web"), services: services))),
        ]
        for (index, change) in changes.enumerated() {
            let command = Command(at: Timestamp(milliseconds: 1), change: change)
            _ = try state.apply([.init(index: UInt64(index + 1), term: 1, command: command)])
        }
        let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let volumes = SimulatedVolumes(directory: "/nowhere")
        let cleaner = ImageCleaner(
            disk: NodeDisk(own: NodeID("n1"), state: state, runtime: runtime, volumes: volumes, log: log), log: log)
        func names() async throws -> [String] { try await runtime.images().map(\.name) }

        try await cleaner.clean(Self.room(free: 50, of: 100), now: Timestamp(milliseconds: 2 * Self.hour))
        try await expectEqual(names(), ["old:1", "only:1", "web:1", "web:2"])
        try await cleaner.clean(Self.room(free: 1, of: 100), now: Timestamp(milliseconds: 2 * Self.hour))
        try await expectEqual(names(), ["only:1", "web:2"])
    }
}
