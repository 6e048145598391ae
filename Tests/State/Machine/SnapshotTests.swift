// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import GRDB
import Model
import Raft
import Store
import TestSupport
import Testing

/// A state taken, carried and put in force is the state it was.
@Suite struct SnapshotTests {
    let directory: TemporaryDirectory
    let now = Timestamp(milliseconds: 1_700_000_000_000)

    init() throws {
        directory = try TemporaryDirectory("snap")
    }

    // MARK: - Fixtures

    /// Entry `index` of a history: configs, some with a request id, a membership now and then.
    static func input(_ index: UInt64, mark: String = "") -> StateMachine.Input {
        if index == 1 {
            let change = InitializeCluster(clusterID: "cluster-1", ranges: .standard)
            return .init(
                index: 1, term: 1,
                command: Command(at: Timestamp(milliseconds: 1), change: .initializeCluster(change)))
        }
        if index % 50 == 0 {
            return .init(index: index, term: 1, content: .configuration(Membership(voters: [1, 2, index])))
        }
        let put = PutConfig(
            config: ObjectKey(name: "c\(index % 23)"), data: "\(mark)\(index)" + String(repeating: "x", count: 300),
            condition: .none)
        return .init(
            index: index, term: 1 + index / 100,
            command: Command(
                request: index % 3 == 0 ? "r\(index)" : nil, at: Timestamp(milliseconds: Int64(index) * 1_000),
                change: .putConfig(put)))
    }

    func state(_ name: String, through index: UInt64, from first: UInt64 = 1) throws -> StateMachine {
        let state = try StateMachine(path: directory.file(name))
        _ = try state.apply((first...index).map { Self.input($0) })
        return state
    }

    func code(_ body: () throws -> Void) -> SnapshotError.Code? {
        do {
            try body()
            return nil
        } catch let error as SnapshotError {
            #expect(!error.message.isEmpty)
            return error.code
        } catch {
            Issue.record("\(error)")
            return nil
        }
    }

    func transfer(
        _ manifest: SnapshotManifest, from source: SnapshotStore, to target: SnapshotStore, chunks: Int = .max
    ) throws -> SnapshotReceiver {
        let reader = try source.reader(of: manifest.name)
        let receiver = try SnapshotReceiver(manifest, into: target, clusterID: "cluster-1")
        var sent = 0
        while sent < chunks, let chunk = try reader.chunk(at: receiver.offset) {
            let arrived = try #require(SnapshotChunk(decoding: chunk.encoded()))
            try receiver.write(arrived)
            sent += 1
        }
        return receiver
    }

    /// Large enough for several chunks.
    func largeState() throws -> StateMachine {
        let state = try state("large", through: 10)
        _ = try state.apply(
            (UInt64(11)...40).map { index in
                let put = PutConfig(
                    config: ObjectKey(name: "large\(index)"), data: String(repeating: "\(index) ", count: 10_000),
                    condition: .none)
                return .init(
                    index: index, term: 1,
                    command: Command(at: Timestamp(milliseconds: 1), change: .putConfig(put)))
            })
        return state
    }

    // MARK: - Taking

    @Test func `a snapshot says what it is of and the newest two are kept`() throws {
        defer { directory.remove() }
        let state = try state("s", through: 60)
        let store = try SnapshotStore(path: directory.file("snapshots"))
        var taken: [SnapshotManifest] = []
        for index: UInt64 in [61, 62, 63] {
            _ = try state.apply([Self.input(index)])
            let manifest = try store.take(from: state, at: now)
            expectEqual(manifest.position, LogPosition(index: index, term: 1))
            expectEqual(
                manifest.configuration, ConfigurationPoint(index: 50, membership: Membership(voters: [1, 2, 50])))
            expectEqual(manifest.clusterID, "cluster-1")
            try expectEqual(SnapshotManifest(decoding: manifest.encoded()), manifest)
            taken.append(manifest)
        }
        try expectEqual(store.take(from: state, at: now), taken[2], "nothing was applied since")
        expectEqual(store.snapshots, Array(taken.suffix(2)))
        for snapshot in store.snapshots { try store.verify(snapshot) }
        let files = try FileManager.default.contentsOfDirectory(atPath: directory.file("snapshots"))
        expectEqual(files.count, 4)
        try expectEqual(SnapshotStore(path: directory.file("snapshots")).snapshots, store.snapshots)
    }

    @Test func `what is being read stays until it is let go`() throws {
        defer { directory.remove() }
        let state = try state("s", through: 10)
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let first = try store.take(from: state, at: now)
        var reader: SnapshotReader? = try store.reader(of: first.name)
        for index: UInt64 in 11...14 {
            _ = try state.apply([Self.input(index)])
            _ = try store.take(from: state, at: now)
        }
        expectEqual(store.snapshots.map(\.position.index), [10, 13, 14])
        try expectEqual(reader?.chunk(at: 0)?.isIntact, true)
        try expectEqual(reader?.chunk(at: first.bytes), nil)
        reader = nil
        _ = try state.apply([Self.input(15)])
        _ = try store.take(from: state, at: now)
        expectEqual(store.snapshots.map(\.position.index), [14, 15])
        expectEqual(code { _ = try store.reader(of: first.name) }, .notFound)
    }

    @Test func `commands go on while snapshots are taken and each is the state at its index`() throws {
        defer { directory.remove() }
        let state = try state("s", through: 5)
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let done = DispatchSemaphore(value: 0)
        let failure = Locked<(any Error)?>(nil)
        Thread.detachNewThread {
            do {
                for index: UInt64 in 6...400 { _ = try state.apply([Self.input(index)]) }
            } catch {
                failure.set(error)
            }
            done.signal()
        }
        var positions: Set<UInt64> = []
        var isDone = false
        while !isDone {
            isDone = done.wait(timeout: .now()) == .success
            let manifest = try store.take(from: state, at: now)
            guard positions.insert(manifest.position.index).inserted, positions.count % 4 == 1 else { continue }
            let copy = try StateMachine(path: nil)
            try copy.install(manifest, from: store)
            let replayed = try StateMachine(path: nil)
            _ = try replayed.apply((1...manifest.position.index).map { Self.input($0) })
            try expectEqual(copy.digest(), replayed.digest())
        }
        #expect(failure.value == nil)
        try expectEqual(state.read { try $0.meta().appliedIndex }, 400)
    }

    @Test(arguments: [false, true])
    func `a command waits while another connection holds the write lock`(afterCheckpoint: Bool) throws {
        defer { directory.remove() }
        let state = try state("s", through: 5)
        if afterCheckpoint { #expect(try state.checkpoint()) }
        let other = try DatabaseQueue(path: directory.file("s"))
        let locked = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            try? other.inTransaction(.immediate) { _ in
                locked.signal()
                usleep(100_000)
                return .rollback
            }
        }
        let isLocked = locked.wait(timeout: .now() + 60) == .success
        #expect(isLocked)
        _ = try state.apply([Self.input(6)])
        try expectEqual(state.read { try $0.meta().appliedIndex }, 6)
    }

    // MARK: - Putting in force

    @Test func `a snapshot and the commands after it make the same state as all commands`() throws {
        defer { directory.remove() }
        let whole = try state("whole", through: 250)
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let manifest = try store.take(from: try state("part", through: 180), at: now)
        for isFile in [true, false] {
            // A member that was away, with a state and readers of its own.
            let behind = try StateMachine(path: isFile ? directory.file("behind") : nil)
            _ = try behind.apply((1...30).map { Self.input($0, mark: "other ") })
            try expectEqual(behind.install(manifest, from: store), manifest.meta)
            try expectEqual(behind.read { try $0.meta().configuration.index }, 150)
            _ = try behind.apply((170...250).map { Self.input($0) })
            try expectEqual(behind.digest(), whole.digest(), "file: \(isFile)")
            // Also the answers to requests and the events.
            let again = Command(request: "r9", at: now, change: .compareState)
            let result = try behind.apply([.init(index: 251, term: 3, command: again)]).results.first
            expectEqual(result?.version, 9)
            guard case .events(let events, 251) = try behind.events(after: 0, limit: 1_000) else {
                Issue.record("events are part of the snapshot")
                return
            }
            expectEqual(events.first?.index, 1)
        }
        let opened = try StateMachine(path: directory.file("behind"))
        try expectEqual(opened.read { try $0.meta().appliedIndex }, 251)
    }

    @Test func `a closed state cannot reach the file that replaces it`() throws {
        defer { directory.remove() }
        let old = try state("s", through: 3)
        try old.close()
        for suffix in ["", "-wal", "-shm"] { try? FileManager.default.removeItem(atPath: directory.file("s" + suffix)) }
        let new = try state("s", through: 5)
        #expect(throws: StateMachine.Failure.self) { try old.read { try $0.meta() } }
        try expectEqual(new.read { try $0.meta().appliedIndex }, 5)
    }

    @Test func `readers see the old state or the new one and never a mixture`() throws {
        defer { directory.remove() }
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let a = try state("a", through: 120)
        let b = try StateMachine(path: directory.file("b"))
        _ = try b.apply((1...300).map { Self.input($0, mark: "new ") })
        let snapshots = [try store.take(from: a, at: now), try store.take(from: b, at: now)]
        let stop = Locked(false)
        let failures = Locked<[String]>([])
        let reads = Locked(0)
        let group = DispatchGroup()
        for _ in 0..<3 {
            Thread.detachNewThread {
                group.enter()
                defer { group.leave() }
                while !stop.value {
                    do {
                        let (index, marks, events) = try a.read { view in
                            let marks = Set(try view.configs().map { $0.data.hasPrefix("new ") })
                            let last: UInt64
                            switch try view.events(after: 0, limit: 1_000) {
                            case .events(let events, _): last = events.last?.index ?? 0
                            case .compacted: last = 0
                            }
                            return (try view.meta().appliedIndex, marks, last)
                        }
                        if (index, marks, events) != (120, [false], 120), (index, marks, events) != (300, [true], 300) {
                            failures.change { $0.append("\(index) \(marks) \(events)") }
                        }
                        reads.change { $0 += 1 }
                    } catch {
                        failures.change { $0.append("\(error)") }
                    }
                }
            }
        }
        for round in 0..<12 { try a.install(snapshots[(round + 1) % 2], from: store) }
        let deadline = Date(timeIntervalSinceNow: 60)
        while reads.value < 50, Date() < deadline { try a.install(snapshots[1], from: store) }
        stop.set(true)
        group.wait()
        expectEqual(failures.value, [])
        #expect(reads.value >= 50)
    }

    @Test func `a power cut at any byte of the write-ahead log leaves the old state or the new one`() throws {
        defer { directory.remove() }
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let manifest = try store.take(from: try state("new", through: 90), at: now)
        let old = try state("old", through: 40)
        let oldDigest = try old.digest()
        #expect(try old.checkpoint())
        try old.install(manifest, from: store)
        let newDigest = try old.digest()
        #expect(newDigest != oldDigest)
        let base = try Data(contentsOf: URL(fileURLWithPath: directory.file("old")))
        let wal = try Data(contentsOf: URL(fileURLWithPath: directory.file("old-wal")))
        #expect(wal.count > 50_000, "what is cut below is not checkpointed yet")
        var random = SeededRandom(seed: 7)
        var lengths = [0, 1, 31, 32, wal.count - 1, wal.count]
        lengths += (0..<25).map { _ in Int.random(in: 0..<wal.count, using: &random) }
        for length in lengths {
            let path = directory.file("cut")
            for suffix in ["", "-wal", "-shm"] { try? FileManager.default.removeItem(atPath: path + suffix) }
            try base.write(to: URL(fileURLWithPath: path))
            try wal.prefix(length).write(to: URL(fileURLWithPath: path + "-wal"))
            let digest = try StateMachine(path: path).digest()
            expectEqual(digest, (length == wal.count ? newDigest : oldDigest), "cut at \(length) of \(wal.count)")
        }
    }

    @Test func `a crash at any step of putting a snapshot in force is finished by doing it again`() throws {
        defer { directory.remove() }
        let files = FileManager.default
        let root = directory.file("node")
        try files.createDirectory(atPath: root, withIntermediateDirectories: true)
        let store = try SnapshotStore(path: "\(root)/snapshots")
        let other = try state("other", through: 200)
        let manifest = try store.take(from: other, at: now)
        let state = try StateMachine(path: "\(root)/state")
        _ = try state.apply((1...20).map { Self.input($0) })
        #expect(try state.checkpoint())
        var images: [(String, String)] = []
        func image(_ step: String) throws {
            let copy = directory.file("image-\(images.count)")
            try files.copyItem(atPath: root, toPath: copy)
            images.append((step, copy))
        }
        try image("before")
        try store.beginInstall(manifest)
        try image("marked")
        try state.install(manifest, from: store)
        try image("state replaced")
        #expect(try state.checkpoint())
        try image("checkpointed")
        try store.endInstall()
        try image("done")
        for (step, path) in images {
            let store = try SnapshotStore(path: "\(path)/snapshots")
            let state = try StateMachine(path: "\(path)/state")
            let pending = try store.pendingInstall()
            expectEqual((pending != nil), ["marked", "state replaced", "checkpointed"].contains(step), "\(step)")
            if let pending {
                expectEqual(pending, manifest)
                try state.install(pending, from: store)
                try state.install(pending, from: store)
                try store.endInstall()
                try expectEqual(store.pendingInstall(), nil)
            }
            let index = try state.read { try $0.meta().appliedIndex }
            expectEqual(index, (step == "before" ? 20 : 200), "\(step)")
        }
    }

    @Test func `a snapshot being put in force is not pruned, and its loss is said`() throws {
        defer { directory.remove() }
        let state = try state("s", through: 10)
        let path = directory.file("snapshots")
        let store = try SnapshotStore(path: path)
        let marked = try store.take(from: state, at: now)
        try store.beginInstall(marked)
        for index: UInt64 in 11...14 {
            _ = try state.apply([Self.input(index)])
            _ = try store.take(from: state, at: now)
        }
        expectEqual(store.snapshots.map(\.position.index), [10, 13, 14])
        try expectEqual(SnapshotStore(path: path).pendingInstall(), marked)
        try FileManager.default.removeItem(atPath: store.file(of: marked))
        expectEqual(code { _ = try SnapshotStore(path: path).pendingInstall() }, .damaged)
        try store.endInstall()
        try expectEqual(SnapshotStore(path: path).snapshots.map(\.position.index), [13, 14])
    }

    // MARK: - In memory

    @Test func `a state in memory becomes the same bytes whatever its history`() throws {
        defer { directory.remove() }
        let straight = try StateMachine(path: nil)
        _ = try straight.apply((1...200).map { Self.input($0) })
        let bytes = try straight.serialized()
        let crooked = try StateMachine(path: nil)
        _ = try crooked.apply((1...90).map { Self.input($0, mark: "other ") })
        let early = try StateMachine(path: nil)
        for index: UInt64 in 1...120 { _ = try early.apply([Self.input(index)]) }
        try crooked.install(serialized: early.serialized())
        _ = try crooked.apply((100...200).map { Self.input($0) })
        try expectEqual(crooked.digest(), straight.digest())
        try expectEqual(crooked.serialized(), bytes)
        let file = try state("file", through: 200)
        try expectEqual(file.serialized(), bytes)
        #expect(throws: (any Error).self) { try crooked.install(serialized: [1, 2, 3]) }
        try expectEqual(crooked.serialized(), bytes, "what cannot be read changes nothing")
    }

    // MARK: - Recovery

    @Test func `a state can begin a new cluster, once, with its content as it was`() throws {
        defer { directory.remove() }
        let state = try state("s", through: 60)
        try state.beginCluster(id: "cluster-2")
        try state.beginCluster(id: "cluster-2")
        let meta = try state.read { try $0.meta() }
        expectEqual(meta.clusterID, "cluster-2")
        expectEqual(meta.previousClusterID, "cluster-1")
        expectEqual(meta.appliedIndex, 60)
    }

    @Test func `a restored state begins far above what anybody watched`() throws {
        defer { directory.remove() }
        let state = try state("s", through: 60)
        let configs = try state.read { try $0.configs().count }
        let position = LogPosition(index: 1_000_060, term: 1_002)
        for _ in 0..<2 {
            try state.restore(clusterID: "cluster-2", membership: Membership(voters: [9]), at: position)
        }
        let meta = try state.read { try $0.meta() }
        expectEqual(meta.snapshotPosition, position)
        expectEqual(meta.configuration, ConfigurationPoint(index: 1_000_060, membership: Membership(voters: [9])))
        expectEqual(meta.previousClusterID, "cluster-1")
        try expectEqual(
            state.events(after: 60, limit: 5), .compacted(oldest: 1_000_061, applied: 1_000_060))
        let put = PutConfig(config: ObjectKey(name: "new"), data: "", condition: .none)
        _ = try state.apply([
            .init(index: 1_000_061, term: 1_002, command: Command(at: now, change: .putConfig(put)))
        ])
        try expectEqual(state.read { try $0.configs().count }, configs + 1)
        guard case .events(let events, 1_000_061) = try state.events(after: 1_000_060, limit: 5) else {
            Issue.record("new events are told")
            return
        }
        expectEqual(events.count, 1)
    }
}

extension MetaRow {
    fileprivate var snapshotPosition: LogPosition { LogPosition(index: appliedIndex, term: appliedTerm) }
}

/// A value several threads of a test share.
private final class Locked<Value: Sendable>: @unchecked Sendable {
    private let lock = NSLock()
    private var content: Value

    init(_ value: Value) {
        content = value
    }

    var value: Value { lock.withLock { content } }
    func set(_ value: Value) { lock.withLock { content = value } }
    func change(_ body: (inout Value) -> Void) { lock.withLock { body(&content) } }
}
