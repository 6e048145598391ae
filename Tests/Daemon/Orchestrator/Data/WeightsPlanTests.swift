// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct WeightsPlanTests {
    private static func room(_ name: String, free: Int64, total: Int64) -> WeightsPlan.Room {
        WeightsPlan.Room(node: NodeID(name), name: name, freeBytes: free, totalBytes: total)
    }

    private static func file(_ path: String, _ size: Int64 = 1) -> WeightsFile {
        WeightsFile(path: path, sizeBytes: size, digest: nil)
    }

    @Test func `a disk takes a model until it is nine tenths full`() {
        let room = Self.room("a", free: 500, total: 1_000)
        #expect(room.takes(400) && !room.takes(401))
        expectEqual(room.refusal(of: 400), nil)
        expectEqual(room.refusal(of: 401)?.code, .noSpace)
        #expect(!Self.room("full", free: 50, total: 1_000).takes(0))
    }

    @Test func `the node with the most room gets the model, of those that have enough`() throws {
        let rooms = [
            Self.room("large", free: 900, total: 9_000), Self.room("b", free: 800, total: 1_000),
            Self.room("a", free: 800, total: 1_000),
        ]
        try expectEqual(WeightsPlan.choose(rooms, for: 100).name, "a")
        #expect(throws: Problem.self) { try WeightsPlan.choose(rooms, for: 701) }
        #expect(throws: Problem.self) { try WeightsPlan.choose([], for: 1) }
    }

    @Test func `files are those wanted, and one outside of the volume refuses all`() throws {
        let files = [Self.file("b.json"), Self.file("a.bin"), Self.file("c.bin")]
        let bins = try FileSelection(include: ["*.bin"], exclude: ["c*"])
        try expectEqual(WeightsPlan.select(files, bins).map(\.path), ["a.bin"])
        try expectEqual(WeightsPlan.select(files, FileSelection()).map(\.path), ["a.bin", "b.json", "c.bin"])
        #expect(throws: Problem.self) { try WeightsPlan.select(files, FileSelection(include: ["*.gguf"])) }
        for bad in [Self.file("../d.bin"), Self.file("a.bin"), Self.file("e.bin", -1)] {
            #expect(throws: Problem.self) { try WeightsPlan.select(files + [bad], FileSelection()) }
        }
        try expectEqual(
            WeightsPlan.select(files + [Self.file("../d.json")], bins).count, 1, "what is not wanted is no harm")
        let many = (0...WeightsPlan.filesMax).map { Self.file("\($0)") }
        #expect(throws: Problem.self) { try WeightsPlan.select(many, FileSelection()) }
    }

    @Test func `what has the right size is checked, and the rest fetched, the largest first`() {
        let files = [Self.file("small", 1), Self.file("large", 9), Self.file("there", 5)]
        let missing = WeightsPlan.missing(files, present: ["there": 5, "small": 2])
        expectEqual(missing, [.fetch(files[1]), .check(files[2]), .fetch(files[0])])
    }

    // MARK: - Several models

    private static let shared = WeightsFile(path: "model.bin", sizeBytes: 700, digest: "sha256:a")
    private static let plain = WeightsFile(path: "notes.txt", sizeBytes: 50, digest: nil)

    private static func install(
        _ key: ObjectKey, _ files: [WeightsFile], _ places: [(volume: String, node: NodeID)], in ground: inout Ground,
        isReady: Bool = true
    ) throws {
        let source = WeightsSource(model: "a/m", endpoint: "https://hub.example", revision: "main", commit: key.name)
        let places = places.map { PutWeights.Place(volume: $0.volume, node: $0.node) }
        try ground.apply(
            .putWeights(PutWeights(weights: key, source: source, files: files, places: places, sealedToken: nil)))
        guard isReady else { return }
        let version = try #require(try ground.state.read { try $0.weights(key) }).version
        for place in places {
            let action = ChangeWeights.Action.record(
                volume: place.volume, version: version, phase: .ready, reason: nil)
            try ground.apply(.changeWeights(ChangeWeights(weights: key, action: action)))
        }
    }

    private static func ground() throws -> Ground {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        return ground
    }

    @Test func `a file that the cluster has is found by its digest, the nearest first`() throws {
        var ground = try Self.ground()
        let old = WeightsFile(path: "old/model.bin", sizeBytes: 700, digest: "sha256:a")
        try Self.install(ObjectKey(name: "far"), [old, Self.plain], [("far", "n2")], in: &ground)
        try Self.install(
            ObjectKey(namespace: "blue", name: "near"), [Self.shared], [("near", "n1")], in: &ground)
        try Self.install(ObjectKey(name: "late"), [Self.shared], [("late", "n3")], in: &ground, isReady: false)
        let key = ObjectKey(name: "new")
        let files = [Self.shared, Self.plain]
        try Self.install(key, files, [("new-1", "n1"), ("new-2", "n3")], in: &ground, isReady: false)
        func copies(for place: Int) throws -> [String: [WeightsPlan.Copy]] {
            try ground.state.read { view in
                let volume = try view.weightsVolumes(of: key)[place]
                return WeightsPlan.copies(of: files, for: volume, among: try view.weights(), try view.nodes())
            }
        }
        let first = try copies(for: 0)
        expectEqual(first["model.bin"]?.map(\.volume.name), ["near", "far"])
        expectEqual(first["model.bin"]?.last?.file, old)
        expectEqual(first["notes.txt"], nil, "without a digest it may be another file")

        let version = try #require(try ground.state.read { try $0.weights(key) }).version
        let action = ChangeWeights.Action.record(volume: "new-1", version: version, phase: .ready, reason: nil)
        try ground.apply(.changeWeights(ChangeWeights(weights: key, action: action)))
        try expectEqual(copies(for: 1)["notes.txt"]?.map(\.volume.name), ["new-1"], "of the same model it is the same")
    }

    @Test func `a disk still has to take what is on its way to it`() throws {
        var ground = try Self.ground()
        try Self.install(ObjectKey(name: "there"), [Self.shared], [("there", "n1")], in: &ground)
        try Self.install(
            ObjectKey(name: "a"), [Self.shared], [("a-1", "n1"), ("a-2", "n2")], in: &ground, isReady: false)
        try Self.install(ObjectKey(name: "b"), [Self.plain], [("b", "n1")], in: &ground, isReady: false)
        let models = try ground.state.read { try $0.weights() }
        let left = [ObjectKey(name: "a-1"): Int64(200)]
        expectEqual(WeightsPlan.comingBytes(to: "n1", among: models, left: left), 250)
        expectEqual(WeightsPlan.comingBytes(to: "n2", among: models, left: left), 700)
        expectEqual(WeightsPlan.comingBytes(to: "n3", among: models, left: left), 0)
    }
}
