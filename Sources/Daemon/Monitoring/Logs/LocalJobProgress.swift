// SPDX-License-Identifier: Apache-2.0
package import ContainerRuntime
package import Model
internal import Store
internal import TaskLogs

/// The last line in which a copy of a job said how far it is.
package struct SaidProgress: Hashable, Codable, Sendable {
    package var job: ObjectKey
    package var at: Timestamp
    var line: String
}

/// A runtime that shows files of running containers.
package protocol FileEndReading: Sendable {
    /// Nil when there is none.
    func end(of path: String, in task: TaskID, bytesMax: Int) async -> ContainerText?
}

extension ContainerdRuntime: FileEndReading {}

/// How far the running jobs are whose copies are on this node. Each look reads what they have written since the last one, and the
/// ends of the files that jobs name.
package actor LocalJobProgress {
    /// Of one copy and look, 64 KiB each: one that writes faster is caught up with later.
    private static let pagesMax = 64
    private static let lineCharactersMax = 256
    private static let fileBytesMax = 4 << 10
    /// For all files of one look. One that hangs, as over a network that is gone, is heard later or never.
    private static let filePatience = Duration.milliseconds(200)
    private static let mark = "::progress "

    private struct Copy {
        var place: TaskLogPlace?
        var said: SaidProgress?
        /// What its file says.
        var written: SaidProgress?

        var last: SaidProgress? { [said, written].compactMap(\.self).max { $0.at < $1.at } }
    }

    private let logs: LocalLogs
    private let files: (any FileEndReading)?
    private let filter: @Sendable (TaskID) async -> SecretFilter
    private var copies: [TaskID: Copy] = [:]
    /// Tasks whose files are being read.
    private var asked: Set<TaskID> = []

    /// - Parameter files: nil for the runtime's.
    package init(
        logs: LocalLogs, files: (any FileEndReading)? = nil, filter: @escaping @Sendable (TaskID) async -> SecretFilter
    ) {
        self.filter = filter
        self.logs = logs
        self.files = files ?? (logs.runtime as? any FileEndReading)
    }

    package func look() async throws -> [SaidProgress] {
        let own = logs.own
        let present = try await logs.state.read { try $0.runningJobCopies() }.filter { $0.node == own }
        let ids = Set(present.map(\.task))
        copies = copies.filter { ids.contains($0.key) }
        await readFiles(of: present)
        var said: [SaidProgress] = []
        for one in present {
            let known = copies[one.task] ?? Copy()
            // A log that cannot be read now says nothing new, and holds up no other.
            var now = (try? await read(one, after: known)) ?? known
            now.written = copies[one.task]?.written
            copies[one.task] = now
            guard var last = now.last else { continue }
            let isCut = last.line.count >= Self.lineCharactersMax
            last.line = await filter(one.task).hide(in: last.line, isCut: isCut)
            said.append(last)
        }
        return said
    }

    private func readFiles(of present: [JobCopy]) async {
        guard let files else { return }
        var fresh: Set<TaskID> = []
        for copy in present {
            guard let path = copy.progressFile, asked.insert(copy.task).inserted else { continue }
            fresh.insert(copy.task)
            // Ends with the answer of the file system.
            Task { [weak self] in
                await self?.heard(copy, await files.end(of: path, in: copy.task, bytesMax: Self.fileBytesMax))
            }
        }
        let end = ContinuousClock.now + Self.filePatience
        while !asked.isDisjoint(with: fresh), ContinuousClock.now < end {
            do { try await Task.sleep(for: .milliseconds(5)) } catch { return }
        }
    }

    /// The last line of the file counts, with or without what begins one of the output.
    private func heard(_ copy: JobCopy, _ end: ContainerText?) {
        asked.remove(copy.task)
        guard let end,
            let line = end.text.split(whereSeparator: \.isNewline).last(where: { !$0.allSatisfy(\.isWhitespace) })
        else { return }
        let text = (line.hasPrefix(Self.mark) ? "" : Self.mark) + line.prefix(Self.lineCharactersMax)
        copies[copy.task, default: Copy()].written = SaidProgress(job: copy.job, at: end.at, line: text)
    }

    private func read(_ copy: JobCopy, after known: Copy) async throws -> Copy {
        var now = known
        func take(_ lines: [TaskLogLine]) {
            guard let line = lines.last(where: { $0.text.hasPrefix(Self.mark) }) else { return }
            let text = String(line.text.prefix(Self.lineCharactersMax))
            now.said = SaidProgress(job: copy.job, at: line.at, line: text)
        }
        guard let runtime = logs.runtime as? any LogPaging else {
            // What is kept in memory is read as a whole.
            for try await batch in logs.runtime.logs(TaskLogQuery(task: copy.task)) { take(batch.lines) }
            return now
        }
        // No file stays open between two looks: nobody may ask again.
        guard let pages = runtime.logPages(of: copy.task, after: now.place, since: Timestamp(milliseconds: 0)) else {
            return now
        }
        for _ in 0..<Self.pagesMax {
            let page = try await pages.next()
            take(page.lines)
            now.place = page.next ?? now.place
            if page.isWaiting || page.isEnd { break }
        }
        return now
    }
}
