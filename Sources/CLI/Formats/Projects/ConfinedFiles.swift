// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Glibc

extension LocalFiles {
    /// The files that the plan of a deploy may read.
    @TaskLocal package static var current: LocalFiles = .real

    /// Whether a path stays below `root` when its symbolic links are followed. A missing path is judged by its parent.
    package static func isInside(_ path: String, _ root: String) -> Bool {
        guard "\(path)/".hasBytePrefix("\(root)/"), !path.utf8.contains(0), path.utf8.count < 4_096,
            let base: String = resolved(root)
        else { return false }
        if let target: String = resolved(path) { return "\(target)/".hasBytePrefix("\(base)/") }
        var info = stat()
        // A broken link counts as outside, so that the result does not reveal which files the machine has.
        return lstat(path, &info) != 0
            && isInside(path.splitBytes(at: "/", omittingEmpty: false).dropLast().joined(separator: "/"), root)
    }

    /// The files of a checkout. Every other path looks like a file that cannot be read.
    /// - Parameter appended: text to add to files, which need not exist, by path.
    package static func confined(to root: String, appended: [String: String]) -> LocalFiles {
        var files: LocalFiles = .real
        files.access.kind = { path in isInside(path, root) && appended[path] == nil ? real.kind(path) : .file }
        files.access.read = { (path: String) throws(FileAccess.Failure) -> [UInt8] in
            guard isInside(path, root) else { throw FileAccess.Failure("it is outside the repository") }
            guard let text: String = appended[path] else { return try real.access.read(path) }
            return (real.kind(path) == .file ? try real.access.read(path) + [UInt8(ascii: "\n")] : [])
                + Array(text.utf8)
        }
        files.list = { path, most in isInside(path, root) ? real.list(path, most) : nil }
        return files
    }

    private static func resolved(_ path: String) -> String? {
        guard let buffer = realpath(path, nil) else { return nil }
        defer { free(buffer) }
        return String(cString: buffer)
    }
}
