// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Glibc
internal import Idioms
internal import Programs

/// A directory of the node, as a project sees it. The project can read no other file, and nothing that it stores
/// depends on the directory's temporary path.
struct ConfinedFiles: Sendable {
    /// The directory's path for the project.
    static let root: String = "/____"

    /// Its path on the node.
    let directory: String
    /// For errors: `repository` or `archive`.
    let noun: String

    /// Replaces `root` in a message, which then has the paths that the user knows.
    static func relative(_ text: String) -> String {
        text.replacingBytes("\(root)/", with: "").replacingBytes(root, with: ".")
    }

    /// The path on the node. Nil if the path leaves the directory, also through a symbolic link.
    func real(_ path: String) -> String? {
        guard "\(path)/".hasBytePrefix("\(Self.root)/") else { return nil }
        let real: String = directory + String(utf8: path.utf8.dropFirst(Self.root.utf8.count))
        return Self.isInside(real, directory) ? real : nil
    }

    /// Every path outside the directory looks like a file that cannot be read.
    /// - Parameter appended: text to add to files, which need not exist, by path.
    func files(appending appended: [String: String] = [:]) -> LocalFiles {
        let node: LocalFiles = .real
        let access: FileAccess = FileAccess(
            kind: { path in appended[path] == nil ? real(path).map(node.kind) ?? .file : .file },
            read: { (path: String) throws(FileAccess.Failure) -> [UInt8] in
                guard let real: String = real(path) else { throw FileAccess.Failure("it is outside the \(noun)") }
                guard let text: String = appended[path] else { return try node.access.read(real) }
                return (node.kind(real) == .file ? try node.access.read(real) + [UInt8(ascii: "\n")] : [])
                    + Array(text.utf8)
            })
        var files: LocalFiles = LocalFiles(
            access: access, list: { path, most in real(path).flatMap { node.list($0, most) } })
        files.survey = { path, most in real(path).flatMap { node.survey($0, most) } }
        files.isExecutable = { path in real(path).map(node.isExecutable) ?? false }
        return files
    }

    /// Whether a path stays below `root` when its symbolic links are followed. A missing path is judged by its parent.
    static func isInside(_ path: String, _ root: String) -> Bool {
        guard "\(path)/".hasBytePrefix("\(root)/"), !path.utf8.contains(0), path.utf8.count < 4_096,
            let base: String = realPath(root)
        else { return false }
        var existing = path
        var info = stat()
        while lstat(existing, &info) != 0 {
            guard let slash = existing.utf8.lastIndex(of: UInt8(ascii: "/")) else { return false }
            existing = String(utf8: existing.utf8[..<slash])
        }
        // A broken link counts as outside, so that the result does not reveal which files the machine has.
        guard let target = realPath(existing) else { return false }
        return "\(target)/".hasBytePrefix("\(base)/")
    }
}
