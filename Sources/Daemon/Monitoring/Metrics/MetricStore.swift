// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Synchronization

/// The history of what this node and its tasks use, in files of its own. Losing them costs nothing but the history: nothing here keeps
/// a node from starting or working.
///
/// Calls block for as long as the disk takes, but for `latest`.
package final class MetricStore: Sendable {
    package struct Limits: Hashable, Sendable {
        /// Of all files of a resolution.
        package var bytesMax: [MetricResolution: Int] = [.tenSeconds: 128 << 20, .minute: 384 << 20]
        /// A reader holds a file in memory.
        package var fileBytesMax: Int = 2 << 20
        /// Tasks that one file names.
        var subjectsMax: Int = 4_096
        /// History takes no room from the node's log: it is written while the disk has more than this.
        package var freeBytesMin: Int64 = 256 << 20
        package var readsMax: Int = 16

        package init() {}
    }

    /// What a person should know.
    package enum Notice: Hashable, Sendable {
        /// The file has another name now, and is not read any more.
        case damaged(String, why: String)
        case stopped(why: String)
        case resumed
    }

    /// The files of one resolution.
    private struct Shelf {
        let resolution: MetricResolution
        var files: [MetricRetention.File] = []
        /// Of the last file; nil when the next record begins another one.
        var frames: MetricFrames?
        var nextNumber = 1

        func name(_ number: Int) -> String { "\(resolution.rawValue)-\(number)" }
    }

    private struct State {
        var shelves = MetricResolution.allCases.map { Shelf(resolution: $0) }
        var fold = MinuteFold()
        var isStopped = false
    }

    private struct Question: Hashable, Sendable {
        var query: MetricQuery
        var appended: Int
    }

    private static let damagedPrefix = "damaged-"
    private static let damagedMax = 3

    package let directory: String
    private let limits: Limits
    private let notice: @Sendable (Notice) -> Void
    private let state = Mutex(State())
    /// Apart from the files: whoever asks for it does not wait for a disk.
    private let last = Mutex<MetricTick?>(nil)
    private let reads = Mutex(0)
    /// Ticks that were written.
    private let appended = Mutex(0)
    private let answers = SharedAnswers<Question, [MetricSeries]>(countMax: 32, kept: .seconds(10))

    package init(directory: String, limits: Limits = Limits(), notice: @escaping @Sendable (Notice) -> Void) {
        self.directory = directory
        self.limits = limits
        self.notice = notice
    }

    /// What was measured last.
    package var latest: MetricTick? { last.withLock { $0 } }

    // MARK: - Opening

    /// Finds what is there, cuts off a torn end, and puts aside what cannot be read.
    package func open() {
        state.withLock { state in
            guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else { return }
            for index in state.shelves.indices {
                var shelf = state.shelves[index]
                let prefix = "\(shelf.resolution.rawValue)-"
                let numbers = names.filter { $0.hasPrefix(prefix) }.compactMap { Int($0.dropFirst(prefix.count)) }
                for number in numbers.sorted() where number > 0 && number < .max {
                    shelf.nextNumber = number + 1
                    if let file = look(at: shelf.name(number), number) { shelf.files.append(file) }
                }
                resume(&shelf)
                state.shelves[index] = shelf
            }
        }
    }

    private func look(at name: String, _ number: Int) -> MetricRetention.File? {
        var status = stat()
        let path = "\(directory)/\(name)"
        guard stat(path, &status) == 0 else { return nil }
        do throws(DiskFailure) {
            let head = try MetricFile.read(path, bytes: MetricFile.headBytes)
            guard let start = MetricFile.start(head[...]) else {
                // A crash before the first record was there.
                if head.count < MetricFile.headBytes || head.allSatisfy({ $0 == 0 }) {
                    unlink(path)
                } else {
                    putAside(name, why: "invalid file header")
                }
                return nil
            }
            return MetricRetention.File(number: number, start: start, bytes: Int(status.st_size))
        } catch {
            putAside(name, why: error.description)
            return nil
        }
    }

    /// Goes on with the last file.
    private func resume(_ shelf: inout Shelf) {
        guard let file = shelf.files.last else { return }
        let name = shelf.name(file.number), path = "\(directory)/\(name)"
        // One that is longer than any that is written is not gone on with; reading it later says what it is.
        guard file.bytes <= limits.fileBytesMax + MetricFile.recordBytesMax else { return }
        do throws(DiskFailure) {
            let content = try MetricFile.read(path, bytes: file.bytes)
            let (frames, bytes, end) = MetricFile.scan(content[...]) { _ in }
            switch end {
            case .damaged(let why):
                putAside(name, why: why)
                shelf.files.removeLast()
            case .torn where truncate(path, off_t(bytes)) != 0: return
            case .torn, .whole:
                shelf.files[shelf.files.count - 1].bytes = bytes
                shelf.frames = frames
            }
        } catch {
            putAside(name, why: error.description)
            shelf.files.removeLast()
        }
    }

    /// It keeps its content for whoever wants to know, a few of them at most.
    private func putAside(_ name: String, why: String) {
        rename("\(directory)/\(name)", "\(directory)/\(Self.damagedPrefix)\(name)")
        notice(.damaged(name, why: why))
        let names = directoryEntries(directory)
        func changed(_ name: String) -> Int {
            var status = stat()
            return stat("\(directory)/\(name)", &status) == 0 ? status.st_ctim.tv_sec : 0
        }
        let aside = names.filter { $0.hasPrefix(Self.damagedPrefix) }.sorted { (changed($0), $0) > (changed($1), $1) }
        for name in aside.dropFirst(Self.damagedMax) { unlink("\(directory)/\(name)") }
    }

    // MARK: - Writing

    /// A disk that is full or broken ends the writing until it is better.
    package func append(_ tick: MetricTick, now: Int64) {
        last.withLock { $0 = tick }
        defer { appended.withLock { $0 += 1 } }
        state.withLock { state in
            let minute = state.fold.add(tick)
            do throws(DiskFailure) {
                try prepare()
                try write(tick, &state.shelves[0], now)
                if let minute { try write(minute, &state.shelves[1], now) }
                if state.isStopped { notice(.resumed) }
                state.isStopped = false
            } catch {
                if !state.isStopped { notice(.stopped(why: error.description)) }
                state.isStopped = true
            }
        }
    }

    private func prepare() throws(DiskFailure) {
        guard mkdir(directory, 0o750) == 0 || errno == EEXIST else { throw DiskFailure("create", directory) }
        guard let room = DiskRoom(at: directory) else { throw DiskFailure("check the free space of", directory) }
        guard room.freeBytes > limits.freeBytesMin else {
            throw DiskFailure(
                "the disk of `\(directory)` has only \(room.freeBytes) bytes free, which are reserved for the "
                    + "node")
        }
    }

    private func write(_ tick: MetricTick, _ shelf: inout Shelf, _ now: Int64) throws(DiskFailure) {
        if let file = shelf.files.last, var frames = shelf.frames, goesOn(file, frames, tick, shelf.resolution) {
            let record = frames.append(tick)
            guard record.count <= MetricFile.recordBytesMax else { return }
            let bytes = MetricFile.framed(record)
            do throws(DiskFailure) {
                try MetricFile.append(bytes, to: "\(directory)/\(shelf.name(file.number))", size: file.bytes)
                shelf.files[shelf.files.count - 1].bytes += bytes.count
                shelf.frames = frames
                return
            } catch  where error.status == ENOENT {
                // Somebody removed it: another one begins.
                shelf.frames = nil
            }
        }
        var frames = MetricFrames(start: tick.time)
        let record = frames.append(tick)
        guard record.count <= MetricFile.recordBytesMax else { return }
        let bytes = MetricFile.head(start: tick.time) + MetricFile.framed(record)
        let number = shelf.nextNumber, path = "\(directory)/\(shelf.name(number))"
        do throws(DiskFailure) { try MetricFile.append(bytes, to: path, size: nil) } catch {
            unlink(path)
            throw error
        }
        shelf.nextNumber += 1
        shelf.files.append(MetricRetention.File(number: number, start: tick.time, bytes: bytes.count))
        shelf.frames = frames
        let retention = MetricRetention(
            resolution: shelf.resolution, bytesMax: limits.bytesMax[shelf.resolution] ?? .max)
        let gone = Set(retention.removals(shelf.files, now: now).map(\.number))
        for number in gone { unlink("\(directory)/\(shelf.name(number))") }
        shelf.files.removeAll { gone.contains($0.number) }
    }

    /// The times of a file only grow, and end before its span does: where they do not, the clock has jumped.
    private func goesOn(
        _ file: MetricRetention.File, _ frames: MetricFrames, _ tick: MetricTick, _ resolution: MetricResolution
    ) -> Bool {
        tick.time >= frames.time && tick.time < file.start + resolution.fileSeconds && file.bytes < limits.fileBytesMax
            && frames.subjects.count < limits.subjectsMax
    }

    // MARK: - Reading

    /// `series` on a thread of its own. What every open page asks, a few points of the node, is read once a tick.
    /// - Parameter name: of this node.
    package func sharedSeries(
        _ query: MetricQuery, name: @escaping @Sendable () async throws -> String
    ) async throws -> [MetricSeries] {
        let read: @Sendable () async throws -> [MetricSeries] = { [self] in
            let node = try await name()
            return try await CPUShare.value { [self] in
                Result { () throws(Problem) in try self.series(query, node: node) }
            }.get()
        }
        guard query.expression.metrics.allSatisfy(\.isOfNodes), query.span.count <= MetricSpan.countUsual else {
            return try await read()
        }
        return try await answers.answer(to: Question(query: query, appended: appended.withLock { $0 }), read)
    }

    /// - Parameter node: the name of this node.
    /// - Throws: `busy`; `badRequest` for more than an answer may have.
    package func series(_ query: MetricQuery, node: String) throws(Problem) -> [MetricSeries] {
        let isFree = reads.withLock { reads in
            guard reads < limits.readsMax else { return false }
            reads += 1
            return true
        }
        guard isFree else {
            throw Problem(.busy, "too many concurrent metrics queries on this node", hint: "try again in a moment")
        }
        defer { reads.withLock { $0 -= 1 } }
        let resolution = query.span.resolution
        let (files, pending) = state.withLock { state in
            let shelf = state.shelves.first { $0.resolution == resolution }
            let files = shelf?.files.map { (name: "\(resolution.rawValue)-\($0.number)", file: $0) } ?? []
            return (files, resolution == .minute ? state.fold.pending : nil)
        }
        var gathering = MetricGathering(query, node: node)
        for (name, file) in files
        where file.start < query.span.end && file.start + resolution.fileSeconds > query.span.start {
            let content: [UInt8]
            do throws(DiskFailure) { content = try MetricFile.read("\(directory)/\(name)", bytes: file.bytes) } catch {
                // It may have been removed meanwhile, as every old one is.
                if error.status != ENOENT { notice(.damaged(name, why: error.description)) }
                continue
            }
            gathering.beginFile()
            let end = MetricFile.scan(content[...]) { frames in gathering.take(frames) }.end
            if let problem = gathering.problem { throw problem }
            if case .damaged(let why) = end { remove(file, resolution, name, why) }
        }
        if let pending {
            gathering.beginFile()
            var frames = MetricFrames(start: pending.time)
            _ = frames.append(pending)
            gathering.take(frames)
            if let problem = gathering.problem { throw problem }
        }
        return gathering.series
    }

    private func remove(_ file: MetricRetention.File, _ resolution: MetricResolution, _ name: String, _ why: String) {
        state.withLock { state in
            for index in state.shelves.indices where state.shelves[index].resolution == resolution {
                guard state.shelves[index].files.contains(where: { $0.number == file.number }) else { return }
                if state.shelves[index].files.last?.number == file.number { state.shelves[index].frames = nil }
                state.shelves[index].files.removeAll { $0.number == file.number }
                putAside(name, why: why)
            }
        }
    }
}
