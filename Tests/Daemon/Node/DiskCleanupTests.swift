// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import Model
import Store
import Testing

@testable import DaemonSupport
@testable import Images
@testable import SimulatedEffects

@Suite struct DiskCleanupTests {
    private static let minute: Int64 = 60_000
    private static let hour: Int64 = 3_600_000
    private static let gibibyte: Int64 = 1 << 30
    private static let now = Timestamp(milliseconds: 10_000 * hour)

    private static func room(free: Int64, of total: Int64 = 100) -> DiskRoom {
        DiskRoom(freeBytes: free * gibibyte, totalBytes: total * gibibyte)
    }

    private static func ago(_ milliseconds: Int64) -> Timestamp {
        Timestamp(milliseconds: now.milliseconds - milliseconds)
    }

    /// Each candidate has 4 GiB.
    private static func removals(free: Int64, _ all: [(DiskCleanup.Candidate.Kind, String, Int64)]) -> [String] {
        let candidates = all.map { kind, name, age in
            DiskCleanup.Candidate(kind: kind, name: name, sizeBytes: 4 * gibibyte, usedAt: ago(age))
        }
        return DiskCleanup(room: room(free: free)).removals(candidates, now: now).map(\.name)
    }

    @Test(arguments: [
        (14, 100, true), (15, 100, false),
        // 15 % of a large disk is room enough.
        (21, 1000, false), (19, 1000, true),
    ])
    func `room is made when little of the disk is free`(free: Int64, total: Int64, isDue: Bool) {
        expectEqual(DiskCleanup(room: Self.room(free: free, of: total)).isDue, isDue)
    }

    @Test func `the oldest go first, no more than needed, and no image that was pulled just now`() {
        let all: [(DiskCleanup.Candidate.Kind, String, Int64)] = [
            (.pulledImage, "new", Self.hour - 1), (.pulledImage, "pulled", 2 * Self.hour),
            (.buildCache, "cache", 3 * Self.hour), (.builtImage, "built", 4 * Self.hour),
        ]
        // 7 GiB are missing to 20.
        expectEqual(Self.removals(free: 13, all), ["built", "cache"])
        expectEqual(Self.removals(free: 0, all), ["built", "cache", "pulled"])
        expectEqual(Self.removals(free: 50, all), [])
    }

    @Test func `recent builds go only when the disk is about to be full`() {
        let all: [(DiskCleanup.Candidate.Kind, String, Int64)] = [
            (.builtImage, "built", 20 * Self.minute), (.builtImage, "undeployed", 9 * Self.minute),
            (.buildCache, "a", 3), (.buildCache, "b", 2), (.buildCache, "c", 1),
        ]
        expectEqual(Self.removals(free: 5, all), [])
        expectEqual(Self.removals(free: 4, all), ["built", "a", "b"])
    }

    @Test func `every cache expires, and a namespace keeps only four of its tokens for long`() {
        let month = 720 * Self.hour
        var ages: [String: Int64] = [
            "b_upload1": month, "b_api1": 9 * Self.hour, "b_docker": month, "a_docker": 300 * Self.hour,
            "b_gitlive": 9 * Self.hour, "b_gitidle": month, "b_gitgone": 0, "a_apiold": 4 * Self.hour, "leftover": 0,
        ]
        for number in 1...5 { ages["a_api\(number)"] = Int64(number) }
        var caches = ages.map { BuildCaches.Entry(name: $0.key, lastUse: Self.ago($0.value)) }
        caches.append(BuildCaches.Entry(name: "c_docker", lastUse: Self.ago(month), isBuilding: true))
        let expired = DiskCleanup.expired(caches, ofSources: ["b_gitlive", "b_gitidle"], now: Self.now)
        expectEqual(
            expired.map(\.name).sorted(), ["a_apiold", "b_docker", "b_gitgone", "b_gitidle", "b_upload1", "leftover"])
    }

    @Test func `what an app needs stays, and so does an image that no registry has`() async throws {
        let runtime = SimulatedRuntime(now: { Timestamp(milliseconds: 0) })
        for image in ["web:1", "web:2", "old:1"] {
            try await runtime.pull(image: image, digest: try await runtime.resolve(image: image).digest)
        }
        let untagged = "made@sha256:" + String(repeating: "a", count: 64)
        for (name, isBuilt) in [("only:1", false), ("made:1", true), (untagged, true)] {
            _ = try await runtime.importImages(archive: "/archive", name: name, isBuilt: isBuilt) { $0 }
        }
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
        let disk = NodeDisk(own: NodeID("n1"), state: state, runtime: runtime, volumes: volumes, log: log)
        var cleaner = DiskCleaner(disk: disk) { _ in [] }
        func names() async throws -> [String] { try await runtime.images().map(\.name) }

        try await cleaner.removeReplacedBuilds(now: Self.now)
        try await cleaner.makeRoom(Self.room(free: 50), now: Self.now)
        try await expectEqual(names(), ["made:1", "old:1", "only:1", "web:1", "web:2"])
        try await cleaner.makeRoom(Self.room(free: 1), now: Self.now)
        try await expectEqual(names(), ["made:1", "only:1", "web:2"])
    }
}
