// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// One process. Its start time tells it from a later process with the same number.
package struct ProcessIdentity: Hashable, Sendable {
    /// The kernel's ID of this boot.
    package static let boot: String = (readText("/proc/sys/kernel/random/boot_id") ?? "").filter { !$0.isWhitespace }

    package var pid: Int32
    /// In clock ticks since the boot.
    package var startTicks: UInt64

    /// Nil when no such process runs; a zombie does not run.
    package init?(pid: Int32) {
        guard let fields = Self.fields(of: pid), fields[0] != "Z", fields[0] != "X", let ticks = UInt64(fields[19])
        else { return nil }
        self.pid = pid
        startTicks = ticks
    }

    package init(pid: Int32, startTicks: UInt64) { (self.pid, self.startTicks) = (pid, startTicks) }

    /// Nil for the `text` of another boot, in which another process may have had the same number and start time.
    package init?(text: String) {
        let parts: [Substring] = text.split(whereSeparator: \.isWhitespace)
        guard parts.count == 3, parts[2] == Self.boot, let pid = Int32(parts[0]), let ticks = UInt64(parts[1]), pid > 0
        else { return nil }
        self.init(pid: pid, startTicks: ticks)
    }

    /// For a PID file.
    package var text: String { "\(pid) \(startTicks) \(Self.boot)\n" }
    package var isRunning: Bool { ProcessIdentity(pid: pid) == self }
    package var parent: ProcessIdentity? { Self.fields(of: pid).flatMap { Int32($0[1]) }.flatMap(Self.init(pid:)) }

    /// Unlike `!isRunning`, it is false while a lack of descriptors or memory hides the answer.
    package var hasEnded: Bool {
        errno = 0
        if let now = ProcessIdentity(pid: pid) { return now != self }
        let failure: Int32 = errno
        return failure != EMFILE && failure != ENFILE && failure != ENOMEM
    }

    /// The CPU time of all its threads, in hundredths of a second.
    package var cpuTicks: Int64 {
        Self.fields(of: pid).map { (Int64($0[11]) ?? 0) + (Int64($0[12]) ?? 0) } ?? 0
    }

    /// Whether it has the file at `path` open as this descriptor.
    package func holds(_ path: String, as descriptor: Int32) -> Bool {
        Self.isSameFile("/proc/\(pid)/fd/\(descriptor)", path)
    }

    /// False for a process in a container, and for one of another node in a system container.
    package var sharesProcessIDs: Bool { Self.isSameFile("/proc/\(pid)/ns/pid", "/proc/self/ns/pid") }

    package func runs(_ program: String) -> Bool { Self.isSameFile("/proc/\(pid)/exe", program) }

    /// The program and the libraries that it has loaded, and that an update has replaced since.
    package var replacedFiles: Set<String> {
        Self.deletedCode(in: readText("/proc/\(pid)/maps") ?? "").filter { access($0, F_OK) == 0 }
    }

    /// Does nothing if the process has ended.
    package func send(_ signal: Int32) {
        if isRunning { kill(pid, signal) }
    }

    /// - Parameter maps: lines such as `7f00-7f10 r-xp 00026000 fe:00 1234   /usr/lib/libc.so.6 (deleted)`.
    package static func deletedCode(in maps: String) -> Set<String> {
        let mark: String.UTF8View = " (deleted)".utf8
        var paths: Set<String> = []
        for line in maps.utf8.split(separator: UInt8(ascii: "\n")) where line.suffix(mark.count).elementsEqual(mark) {
            let words = line.split(separator: UInt8(ascii: " "), maxSplits: 2)
            guard words.count == 3, words[1].contains(UInt8(ascii: "x")) else { continue }
            paths.insert(String(Substring(line.drop { $0 != UInt8(ascii: "/") }.dropLast(mark.count))))
        }
        return paths
    }

    /// The fields of /proc/PID/stat from the state on. The name before them may contain any character.
    private static func fields(of pid: Int32) -> [Substring]? {
        guard pid > 0, let text = readText("/proc/\(pid)/stat"), let end = text.lastIndex(of: ")") else { return nil }
        let fields: [Substring] = text[text.index(after: end)...].split(separator: " ")
        return fields.count > 19 ? fields : nil
    }

    private static func isSameFile(_ one: String, _ other: String) -> Bool {
        var (first, second) = (stat(), stat())
        guard stat(one, &first) == 0, stat(other, &second) == 0 else { return false }
        return first.st_dev == second.st_dev && first.st_ino == second.st_ino
    }
}
