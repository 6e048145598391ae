// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Idioms

/// BuildKit keeps its copy of a file whose size and modification time are unchanged. After `cp -p`, `tar` or `mv`, such a file
/// can have other content, and only the time of its inode shows that.
enum BackdatedFiles {
    /// Editors rename a file just after they have written it.
    private static let toleranceNanoseconds: Double = 50e6

    /// The last time at which an entry of the build's directories changed without getting that modification time.
    static func lastChange(in build: ImageBuild) -> Double {
        let skipped: Set<String> = ignoredNames(build.ignoreText ?? "")
        var pending: [String] = build.directories.flatMap { directory in
            directoryEntries(directory).filter { $0 != ".git" && (directory != build.context || !skipped.contains($0)) }
                .map { "\(directory)/\($0)" }
        }
        var last: Double = 0
        var info: stat = stat()
        while let path = pending.popLast() {
            guard lstat(path, &info) == 0 else { continue }
            let changed: Double = nanoseconds(info.st_ctim)
            if abs(changed - nanoseconds(info.st_mtim)) > toleranceNanoseconds { last = max(last, changed) }
            if info.st_mode & S_IFMT == S_IFDIR { pending += directoryEntries(path).map { "\(path)/\($0)" } }
        }
        return last
    }

    /// The entries of the context that an ignore file excludes for certain. A miss only costs time.
    private static func ignoredNames(_ text: String) -> Set<String> {
        let lines: [Substring] = text.split(whereSeparator: \.isNewline)
        let exceptions: [Substring] = lines.filter { $0.hasPrefix("!") }
        let names: [String] = lines.map { $0.trimmingPrefix("**").split(separator: "/").joined(separator: "/") }
        return Set(names.filter { name in !exceptions.contains { $0.contains(name) || $0.hasPrefix("!*") } })
    }

    private static func nanoseconds(_ time: timespec) -> Double { Double(time.tv_sec) * 1e9 + Double(time.tv_nsec) }
}
