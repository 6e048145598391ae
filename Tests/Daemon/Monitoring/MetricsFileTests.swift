// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Synchronization
import TestSupport
import Testing

@testable import NodeMetrics

/// Ticks as a node with tasks that come and go would measure them.
struct MetricLoad {
    var random: SeededRandom
    var time: Int64 = 1_700_000_000
    private var tasks: [(subject: MetricSubject, values: MetricValues)] = []

    init(seed: UInt64, tasks count: Int = 5) {
        random = SeededRandom(seed: seed)
        for number in 0..<count { tasks.append(task(number)) }
    }

    static func subject(_ number: Int, app: String = "web", namespace: String = "default") -> MetricSubject {
        .task(
            TaskID("task\(number)"), app: ObjectKey(namespace: namespace, name: app), service: app, replica: number + 1)
    }

    private mutating func task(_ number: Int) -> (subject: MetricSubject, values: MetricValues) {
        var values = MetricValues()
        values[.taskMemory] = Double(Int64.random(in: 1 << 20...1 << 30, using: &random))
        values[.taskMemoryLimit] = Double(1 << 30)
        return (Self.subject(number), values)
    }

    mutating func next() -> MetricTick {
        time += 10
        if random.oneIn(10) { tasks.remove(at: Int.random(in: 0..<tasks.count, using: &random)) }
        if tasks.count < 3 || random.oneIn(10) { tasks.append(task(Int.random(in: 100..<200, using: &random))) }
        for index in tasks.indices {
            tasks[index].values[.taskCPU] = random.oneIn(3) ? 0 : Double.random(in: 0...800, using: &random)
            tasks[index].values[.taskReceived] = random.oneIn(9) ? nil : Double.random(in: 0...1e9, using: &random)
        }
        return MetricTick(time: time, entries: tasks.map { MetricTick.Entry(subject: $0.subject, values: $0.values) })
    }
}

@Suite struct MetricsFileTests {
    @Test(arguments: UInt64(1)...20)
    func `values come back as exactly as they are kept, and larger ones never smaller`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        for metric in Metric.allCases {
            let precision = metric.precision
            var values = (0..<200).map { _ in Double.random(in: 0...1, using: &random) * 0x1p50 }
            values += (0..<200).map { _ in Double(Int.random(in: 0...5_000, using: &random)) }
            values += [0, 1, 100, 0x1p40]
            var last: Int64 = 0
            for value in values.sorted() {
                let code = precision.code(value), again = precision.value(code)
                let share = precision.bits.map { 1 / Double(2 << $0) } ?? 0
                #expect(abs(again - value) <= max(value * share, 0.5 / precision.scale) + 1e-9, "\(metric) \(value)")
                #expect(code >= last && precision.code(again) == code, "\(metric) \(value)")
                last = code
            }
        }
        expectEqual(Metric.taskCPU.precision.value(Metric.taskCPU.precision.code(100)), 100)
        expectEqual(Metric.taskMemory.precision.value(Metric.taskMemory.precision.code(0x1p26)), 0x1p26)
    }

    @Test(arguments: UInt64(1)...20)
    func `whoever reads records has what was written after each of them`(seed: UInt64) {
        var load = MetricLoad(seed: seed), written = MetricFrames(start: load.time)
        var file = MetricFile.head(start: load.time), states: [MetricFrames] = []
        for _ in 0..<50 {
            file += MetricFile.framed(written.append(load.next()))
            states.append(written)
        }
        var position = 0
        let (frames, bytes, end) = MetricFile.scan(file[...]) { frames in
            let state = states[position]
            expectEqual(frames.time, state.time)
            expectEqual(frames.subjects, state.subjects)
            expectEqual(frames.present, state.present)
            #expect(frames.present.allSatisfy { frames.codes[$0] == state.codes[$0] })
            position += 1
        }
        expectEqual(position, 50)
        expectEqual(end, .whole)
        expectEqual(bytes, file.count)
        expectEqual(frames.codes, written.codes)
    }

    @Test func `a file that ends anywhere is good up to its last whole record`() {
        var load = MetricLoad(seed: 7), written = MetricFrames(start: load.time)
        var file = MetricFile.head(start: load.time), ends = [file.count]
        for _ in 0..<4 {
            file += MetricFile.framed(written.append(load.next()))
            ends.append(file.count)
        }
        for count in 1..<file.count {
            let (_, bytes, end) = MetricFile.scan(file[..<count]) { _ in }
            expectEqual(bytes, ends.last { $0 <= count } ?? 0, "\(count)")
            expectEqual(end, (ends.contains(count) ? .whole : .torn), "\(count)")
            guard count >= MetricFile.headBytes else { continue }
            // After a power cut the end may be there without its content.
            let zeros = MetricFile.scan((file[..<count] + Array(repeating: 0, count: 4096))[...]) { _ in }
            #expect(zeros.bytes <= bytes, "\(count)")
        }
    }

    @Test(arguments: UInt64(1)...40)
    func `a changed byte is found, and nothing but what was before it is taken`(seed: UInt64) {
        var load = MetricLoad(seed: seed), written = MetricFrames(start: load.time)
        var file = MetricFile.head(start: load.time)
        for _ in 0..<20 { file += MetricFile.framed(written.append(load.next())) }
        let place = Int.random(in: MetricFile.headBytes..<file.count, using: &load.random)
        file[place] ^= 1 << UInt8.random(in: 0..<8, using: &load.random)
        let (_, bytes, end) = MetricFile.scan(file[...]) { _ in }
        #expect(end != .whole && bytes <= place, "\(place)")
    }

    @Test(arguments: UInt64(1)...40)
    func `a record that means nothing is refused`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var frames = MetricFrames(start: 0)
        _ = frames.append(MetricLoad(seed: 1).withNext)
        for _ in 0..<200 {
            let record = (0..<Int.random(in: 1...40, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            var copy = frames
            // It may happen to say something: all that counts is that it ends.
            do throws(MetricFault) { try copy.apply(record[...]) } catch { #expect(!error.description.isEmpty) }
        }
    }

    @Test func `minutes have means and, of memory, the most`() {
        var fold = MinuteFold(), minutes: [MetricTick] = []
        for second in stride(from: Int64(0), to: 130, by: 10) {
            var values = MetricValues()
            values[.taskCPU] = Double(second)
            values[.taskMemory] = second == 20 ? 500 : 200
            let entry = MetricTick.Entry(subject: MetricLoad.subject(1), values: values)
            if let minute = fold.add(MetricTick(time: second, entries: [entry])) { minutes.append(minute) }
        }
        expectEqual(minutes.map(\.time), [0, 60])
        expectEqual(fold.pending?.time, 120)
        #expect(minutes[0].entries[0].values[.taskCPU] == 25 && minutes[0].entries[0].values[.taskMemory] == 250)
        #expect(
            minutes[0].entries[0].values[.taskMemoryMost] == 500 && minutes[1].entries[0].values[.taskMemoryMost] == 200
        )
        expectEqual(minutes[0].entries[0].values[.taskSent], nil)
        expectEqual(fold.add(MetricTick(time: 0, entries: []))?.time, 120, "the clock went back")
    }

    @Test func `files go when they are old, and never because a clock jumps`() {
        let retention = MetricRetention(resolution: .tenSeconds, bytesMax: 1_000)
        func files(_ count: Int, bytes: Int = 1) -> [MetricRetention.File] {
            (1...count).map { MetricRetention.File(number: $0, start: Int64($0) * 3_600, bytes: bytes) }
        }
        expectEqual(retention.removals(files(30), now: 31 * 3_600).map(\.number), [1, 2, 3, 4, 5])
        #expect(retention.removals(files(25), now: 9_000_000_000).isEmpty, "ten years later")
        #expect(retention.removals(files(30), now: 0).isEmpty, "and back")
        expectEqual(retention.removals(files(20, bytes: 100), now: 21 * 3_600).map(\.number), Array(1...10))
        #expect(retention.removals(files(1, bytes: 5_000), now: 0).isEmpty)
    }
}

extension MetricLoad {
    fileprivate var withNext: MetricTick {
        var copy = self
        return copy.next()
    }
}

@Suite struct MetricStoreTests {
    private final class Notices: Sendable {
        let all = Mutex<[MetricStore.Notice]>([])
    }

    private static func store(
        _ directory: TemporaryDirectory, _ notices: Notices = Notices(), free: Int64 = 0
    ) -> MetricStore {
        var limits = MetricStore.Limits()
        limits.freeBytesMin = free
        let store = MetricStore(directory: directory.file("metrics"), limits: limits) { notice in
            notices.all.withLock { $0.append(notice) }
        }
        store.open()
        return store
    }

    private static func tick(_ time: Int64, _ cpu: Double) -> MetricTick {
        var values = MetricValues()
        values[.taskCPU] = cpu
        return MetricTick(time: time, entries: [MetricTick.Entry(subject: MetricLoad.subject(1), values: values)])
    }

    private static func values(_ store: MetricStore, from: Int64, to: Int64, step: Int64, now: Int64) throws -> [Double]
    {
        let query = MetricQuery(
            expression: try MetricExpression("hivemind_task_cpu_percent"),
            span: try MetricSpan(from: from, to: to, step: step, now: now), showsNodes: true)
        return try store.series(query, node: "alpha").first?.values ?? []
    }

    private static let start: Int64 = 1_700_000_400

    @Test func `what was measured is there after a restart, and goes on in the same file`() async throws {
        try await withTemporaryDirectory("metrics") { directory in
            for life in 0..<3 {
                let store = Self.store(directory)
                for number in 0..<10 {
                    let time = Self.start + Int64(life * 10 + number) * 10
                    store.append(Self.tick(time, Double(life * 10 + number)), now: time)
                }
            }
            let store = Self.store(directory)
            let now = Self.start + 300
            try expectEqual(
                Self.values(store, from: Self.start, to: now, step: 10, now: now), (0..<30).map { Double($0) })
            try expectEqual(Self.values(store, from: Self.start, to: now, step: 100, now: now), [4.5, 14.5, 24.5])
            let files = try FileManager.default.contentsOfDirectory(atPath: store.directory).sorted()
            #expect(files.first == "10s-1" && !files.contains("10s-2"), "\(files)")
        }
    }

    @Test func `a torn end is cut off, and a damaged file is put aside and said`() async throws {
        try await withTemporaryDirectory("metrics") { directory in
            func write(_ store: MetricStore, _ numbers: Range<Int64>) {
                for number in numbers {
                    store.append(Self.tick(Self.start + number * 10, Double(number)), now: Self.start)
                }
            }
            write(Self.store(directory), 0..<5)
            let path = directory.file("metrics/10s-1")
            var content = try Data(contentsOf: URL(fileURLWithPath: path))
            try content.dropLast(1).write(to: URL(fileURLWithPath: path))
            let notices = Notices()
            let torn = Self.store(directory, notices)
            write(torn, 5..<6)
            let now = Self.start + 60
            let values = try Self.values(torn, from: Self.start, to: now, step: 10, now: now)
            #expect(values.prefix(4) == [0, 1, 2, 3] && values[4].isNaN && values[5] == 5)
            #expect(notices.all.withLock { $0.isEmpty })
            content = try Data(contentsOf: URL(fileURLWithPath: path))
            content[40] ^= 1
            try content.write(to: URL(fileURLWithPath: path))
            let damaged = Self.store(directory, notices)
            write(damaged, 6..<7)
            try expectEqual(Self.values(damaged, from: Self.start, to: now + 10, step: 10, now: now).last, 6)
            guard case .damaged("10s-1", _)? = notices.all.withLock({ $0.first }) else {
                Issue.record("nothing was said")
                return
            }
            #expect(FileManager.default.fileExists(atPath: directory.file("metrics/damaged-10s-1")))
        }
    }

    @Test func `clocks that jump lose nothing`() async throws {
        try await withTemporaryDirectory("metrics") { directory in
            let store = Self.store(directory), year: Int64 = 365 * 86_400
            for (number, time) in [0, 10, year, year + 10, 20, 30].enumerated() {
                store.append(Self.tick(Self.start + Int64(time), Double(number)), now: Self.start + Int64(time))
            }
            let now = Self.start + 40
            let values = try Self.values(Self.store(directory), from: Self.start, to: now, step: 10, now: now)
            expectEqual(values, [0, 1, 4, 5])
        }
    }

    @Test func `a full disk ends the writing and not the node, once said`() async throws {
        try await withTemporaryDirectory("metrics") { directory in
            let notices = Notices()
            let store = Self.store(directory, notices, free: .max)
            for number in Int64(0)..<3 { store.append(Self.tick(Self.start + number * 10, 1), now: Self.start) }
            expectEqual(notices.all.withLock { $0.count }, 1)
            expectEqual(store.latest?.time, Self.start + 20, "what is now is known all the same")
            let values = try Self.values(store, from: Self.start, to: Self.start + 60, step: 10, now: Self.start)
            #expect(values.isEmpty)
        }
    }

    @Test func `a directory that vanishes or cannot be made keeps nobody from going on`() async throws {
        try await withTemporaryDirectory("metrics") { directory in
            try directory.write("", to: "metrics")
            let notices = Notices(), store = Self.store(directory, notices)
            store.append(Self.tick(Self.start, 1), now: Self.start)
            expectEqual(notices.all.withLock { $0.count }, 1)
            try FileManager.default.removeItem(atPath: store.directory)
            store.append(Self.tick(Self.start + 10, 2), now: Self.start)
            expectEqual(notices.all.withLock { $0.last }, .resumed)
            try FileManager.default.removeItem(atPath: store.directory)
            for number in Int64(2)..<5 { store.append(Self.tick(Self.start + number * 10, 3), now: Self.start) }
            let now = Self.start + 50
            try expectEqual(Self.values(store, from: Self.start, to: now, step: 10, now: now).last, 3)
        }
    }

    @Test func `of old times and long steps there are minutes, the present one too`() async throws {
        try await withTemporaryDirectory("metrics") { directory in
            let store = Self.store(directory), day: Int64 = 86_400
            for second in stride(from: Int64(0), to: 150, by: 10) {
                store.append(Self.tick(Self.start + second, Double(second)), now: Self.start + second)
            }
            let now = Self.start + 2 * day
            let values = try Self.values(store, from: Self.start, to: Self.start + 180, step: 10, now: now)
            expectEqual(values.map { $0.rounded() }, [25, 85, 130], "as exactly as they are kept")
        }
    }
}
