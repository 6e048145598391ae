// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Compose
internal import FoundationEssentials
internal import Glibc

/// Files of this machine that a Compose file names.
package struct LocalFiles: Sendable {
    package struct Survey: Sendable {
        var files: [String] = []
        var strayLink: String?
    }

    package var access: FileAccess
    /// Paths below a directory of all its files, also through links. Nil when there are more than the number, or a link
    /// leaves the directory.
    package var list: @Sendable (_ path: String, _ most: Int) -> [String]?
    /// Like `list`, but it names a link that is broken or leaves the directory.
    package var survey: @Sendable (_ path: String, _ most: Int) -> Survey? = { _, _ in nil }
    /// Tells a file from another one that has taken its name; nil where nobody knows.
    package var number: @Sendable (_ path: String) -> UInt64? = { _ in nil }

    /// Its owner may run it.
    package var isExecutable: @Sendable (_ path: String) -> Bool = { _ in false }

    /// Set if the project came from another machine, and is in this folder. Other absolute paths are those of the nodes.
    package var folder: String?

    package func kind(_ path: String) -> FileAccess.Kind { access.kind(path) }

    package func read(_ path: String) throws(CLIError) -> [UInt8] {
        switch kind(path) {
        case .missing: throw CLIError(.notFound, "file `\(path)` does not exist")
        case .directory: throw CLIError.usage("`\(path)` is a directory, not a file")
        case .file:
            do { return try access.read(path) } catch {
                throw CLIError(.general, "cannot read file `\(path)`: \(error.reason)")
            }
        }
    }

    package func files(below path: String, most: Int) -> [String]? { list(path, most) }

    /// What keeps an empty directory in a repository.
    private static let marks: Set = [".gitkeep", ".keep", ".gitignore"]

    /// There is nothing of that name, or a directory without anything that says something.
    func isVoid(_ path: String) -> Bool {
        switch kind(path) {
        case .missing: true
        case .file: false
        case .directory: list(path, 10)?.allSatisfy { Self.marks.contains(PathText.name(of: $0)) } ?? false
        }
    }

    /// More than any config or Compose file has.
    private static let bytesMax = 64 << 20

    /// The files that a command reads.
    @TaskLocal package static var real: LocalFiles = LocalFiles.machine

    package static let machine: LocalFiles = LocalFiles(
        access: FileAccess(
            kind: { path in
                var info = stat()
                guard stat(path, &info) == 0 else { return .missing }
                return info.st_mode & S_IFMT == S_IFDIR ? .directory : .file
            },
            read: { path throws(FileAccess.Failure) in
                let descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
                guard descriptor >= 0 else { throw FileAccess.Failure(errorText(errno)) }
                defer { close(descriptor) }
                var bytes: [UInt8] = []
                var chunk = [UInt8](repeating: 0, count: 1 << 16)
                while true {
                    let count = Glibc.read(descriptor, &chunk, chunk.count)
                    if count < 0, errno == EINTR { continue }
                    guard count >= 0 else { throw FileAccess.Failure(errorText(errno)) }
                    if count == 0 { return bytes }
                    bytes += chunk[..<count]
                    guard bytes.count <= bytesMax else { throw FileAccess.Failure("it is larger than 64 MiB") }
                }
            }),
        list: { path, most in walk(path, most).flatMap { $0.strayLink == nil ? $0.files.sorted() : nil } },
        survey: walk,
        number: { path in
            var info = stat()
            return stat(path, &info) == 0 ? UInt64(info.st_ino) : nil
        },
        isExecutable: { path in
            var info = stat()
            return stat(path, &info) == 0 && info.st_mode & S_IXUSR != 0
        })

    private static func walk(_ path: String, _ most: Int) -> Survey? {
        var found: Survey = Survey()
        var links: Int = most
        return collect(path, "", most, links: &links, into: &found) ? found : nil
    }

    /// - Parameter links: the number that may still be followed, which ends a loop.
    /// - Returns: false when there are more than `most`, or a directory cannot be read.
    private static func collect(
        _ root: String, _ below: String, _ most: Int, links: inout Int, into found: inout Survey
    ) -> Bool {
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: "\(root)/\(below)") else { return false }
        for name in names {
            let path = below.isEmpty ? name : "\(below)/\(name)"
            var info = stat()
            guard lstat("\(root)/\(path)", &info) == 0 else { continue }
            if info.st_mode & S_IFMT == S_IFLNK {
                links -= 1
                if links < 0 { return false }
                // In a container, a link that leaves the directory would point to the image's files, and not to ours.
                guard ConfinedFiles.isInside("\(root)/\(path)", root), stat("\(root)/\(path)", &info) == 0 else {
                    found.strayLink = path
                    continue
                }
            }
            switch info.st_mode & S_IFMT {
            case S_IFDIR: guard collect(root, path, most, links: &links, into: &found) else { return false }
            case S_IFREG: found.files.append(path)
            default: continue
            }
            if found.files.count > most { return false }
        }
        return true
    }
}
