// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Compose
package import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
package import Projects
internal import Synchronization

/// Decides which of the laptop's files a command needs, and fetches them.
package final class LaptopFiles: Sendable {
    private struct Entry: Decodable, Sendable {
        /// Also through a link.
        var isDirectory: Bool
        var isLink: Bool
        var size: Int
        /// Changes with the content and the mode.
        var stamp: String
    }

    private struct File: Decodable {
        /// In base64.
        var content: String
        var variables: [String: String]
    }

    private struct Memory: Sendable {
        var listings: [String: [String: Entry]] = [:]
        var contents: [String: [UInt8]] = [:]
        var copies: [String: LaptopCopy] = [:]
        /// The copies of mounted directories, by the laptop's path.
        var mounted: [String: String] = [:]
        var variables: [String: String]
        var isUsed: Bool = false
    }

    @TaskLocal package static var current: LaptopFiles?

    private let laptop: Laptop
    private let id: String
    private let memory: Mutex<Memory>

    /// - Parameter id: of the laptop.
    package init(_ laptop: Laptop, id: String, variables: [String: String]) {
        (self.laptop, self.id) = (laptop, id)
        memory = Mutex(Memory(variables: variables))
    }

    /// Those that the command line or a fetched file names.
    package var variables: [String: String] { memory.withLock { $0.variables } }
    /// Whether the command has looked for any file here.
    package var isUsed: Bool { memory.withLock { $0.isUsed } }

    package var files: LocalFiles {
        var files: LocalFiles = LocalFiles.machine
        files.folder = Laptop.root
        files.access = FileAccess(
            kind: { [self] path in (try? entry(at: path)).map { $0.isDirectory ? .directory : .file } ?? .missing },
            read: { [self] (path: String) throws(FileAccess.Failure) -> [UInt8] in
                if path == "-" { return try LocalFiles.machine.access.read(path) }
                do throws(CLIError) { return try read(path) } catch { throw FileAccess.Failure(error.message) }
            })
        files.list = { [self] path, most in
            // A few names only tell whether the directory is empty, and no file needs to travel for that.
            guard most > 10 else {
                return (try? tree(path, most: 2 * most))?.filter { !$0.value.isDirectory }.map(\.key)
            }
            return (try? mountedCopy(of: path, most: most)).flatMap { LocalFiles.machine.list($0, most) }
        }
        files.survey = { [self] path, most in
            (try? mountedCopy(of: path, most: most)).flatMap { LocalFiles.machine.survey($0, most) }
        }
        files.isExecutable = { [self] path in (try? entry(at: path))?.stamp.hasSuffix("x") == true }
        files.number = { _ in nil }
        return files
    }

    package func read(_ path: String) throws(CLIError) -> [UInt8] {
        let (known, mounted): ([UInt8]?, [String: String]) = memory.withLock { memory in
            memory.isUsed = true
            return (memory.contents[path], memory.mounted)
        }
        if let known { return known }
        if let (source, copy) = mounted.first(where: { path.hasPrefix("\($0.key)/") }) {
            return try LocalFiles.machine.read(copy + path.dropFirst(source.count))
        }
        let file: File = try laptop.ask("read", [Laptop.shown(path)])
        let bytes: [UInt8] = Array(Data(base64Encoded: file.content) ?? Data())
        memory.withLock { memory in
            memory.contents[path] = bytes
            memory.variables.merge(file.variables) { $1 }
            // The launcher now also shows the paths that this file names.
            memory.listings = [:]
        }
        return bytes
    }

    /// The same build with its files on this node.
    func localBuild(_ given: ImageBuild, _ terminal: Terminal) throws -> ImageBuild {
        var build: ImageBuild = given
        func text(_ path: String) throws -> String? {
            guard path != "-" else { return String(utf8: try terminal.readFile(.standardInput)) }
            return try entry(at: terminal.absolutePath(path)).map { _ in
                String(utf8: try read(terminal.absolutePath(path)))
            }
        }
        func copy(_ context: String, ignoring rules: String?) throws -> String {
            let (path, ignored): (String, IgnoreRules) = (terminal.absolutePath(context), IgnoreRules(rules ?? ""))
            guard try entry(at: path)?.isDirectory == true else {
                throw CLIError(.general, "the build context `\(context)` does not exist", hint: "specify a directory")
            }
            guard
                let entries = try tree(path, most: ProjectJob.filesMax, keeping: { ignored.keeps($0, isDirectory: $1) })
            else {
                throw CLIError(
                    .general, "the build context `\(context)` has too many files", hint: "add a .dockerignore file")
            }
            return try self.copy(path, entries, purpose: "build \(given.file ?? "")")
        }
        for (name, path) in given.contexts where ImageBuild.isDirectory(path) {
            build.contexts[name] = try copy(path, ignoring: try text("\(path)/.dockerignore"))
        }
        guard !given.isRemote else { return build }
        var file: String?
        for path in given.dockerfilePaths where build.dockerfileText == nil {
            (file, build.dockerfileText) = (path, try text(path))
        }
        for path in given.ignoreFiles(dockerfile: file) where build.ignoreText == nil {
            build.ignoreText = try text(path)
        }
        if build.dockerfileText != nil { build.context = try copy(given.context, ignoring: build.ignoreText) }
        return build
    }

    /// A file with the checksums and signatures beside it, or the files of a directory.
    func localCopy(of path: String) throws -> String {
        guard let own: Entry = try entry(at: path) else { throw CLIError(.notFound, "`\(path)` does not exist") }
        let (folder, name): (String, String) =
            own.isDirectory ? (path, "") : (PathText.directory(of: path), PathText.name(of: path))
        let entries: [String: Entry] = try listing(of: folder).filter {
            !$0.value.isDirectory
                && (own.isDirectory || [name, "\(name).sha256", "SHA256SUMS", "SHA256SUMS.asc"].contains($0.key))
        }
        return "\(try copy(folder, entries, purpose: "file \(name)"))/\(name)"
    }

    private func entry(at path: String) throws(CLIError) -> Entry? {
        let path: String = AbsolutePath.normalized(path)
        return try listing(of: PathText.directory(of: path))[PathText.name(of: path)]
    }

    /// A search for a Compose file goes on to the parents, so they come with the same request.
    private func listing(of directory: String) throws(CLIError) -> [String: Entry] {
        if let known = memory.withLock({ $0.listings[directory] }) { return known }
        var all: [String] = [directory]
        while let last: String = all.last, last != "/" { all.append(PathText.directory(of: last)) }
        let listings: [[String: Entry]] = try laptop.ask("list", all.map(Laptop.shown))
        memory.withLock { memory in
            memory.isUsed = true
            memory.listings.merge(zip(all, listings)) { $1 }
        }
        return listings.first ?? [:]
    }

    /// The entries below a directory, by relative path; nil if there are too many. Each level takes one request.
    private func tree(_ root: String, most: Int, keeping: (String, Bool) -> Bool = { _, _ in true }) throws(CLIError)
        -> [String: Entry]?
    {
        var (found, level): ([String: Entry], [String]) = ([:], [""])
        while !level.isEmpty, found.count <= most {
            let listings: [[String: Entry]] = try laptop.ask("list", level.map { Laptop.shown("\(root)/\($0)") })
            let parents: [String] = level
            level = []
            for (parent, listing) in zip(parents, listings) {
                for (name, entry) in listing where keeping(parent + name, entry.isDirectory && !entry.isLink) {
                    found[parent + name] = entry
                    if entry.isDirectory, !entry.isLink { level.append("\(parent)\(name)/") }
                }
            }
        }
        return found.count <= most ? found : nil
    }

    private func mountedCopy(of path: String, most: Int) throws -> String? {
        if let known: String = memory.withLock({ $0.mounted[path] }) { return known }
        guard let entries = try tree(path, most: 2 * most), entries.values.reduce(0, { $0 + $1.size }) <= 64 << 20
        else { return nil }
        let copy: String = try copy(path, entries, purpose: "mount")
        memory.withLock { $0.mounted[path] = copy }
        return copy
    }

    private func copy(_ path: String, _ entries: [String: Entry], purpose: String) throws -> String {
        let key: String = "\(id) \(purpose) \(path)".replacing(Laptop.root, with: "")
        let copy: LaptopCopy =
            try memory.withLock { $0.copies[key] } ?? LaptopCopy(of: Laptop.shown(path), key: key, laptop)
        memory.withLock { $0.copies[key] = copy }
        try copy.update(to: entries.mapValues(\.stamp))
        return copy.directory
    }
}

extension Terminal {
    /// The absolute path at which this process can open a file or a directory that the user has named.
    package func localCopy(of path: String) throws -> String {
        try LaptopFiles.current?.localCopy(of: absolutePath(path)) ?? absolutePath(path)
    }
}
