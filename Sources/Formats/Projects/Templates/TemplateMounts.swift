// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Model

/// Replaces the mounts of a template that need a project directory: files become configs, and directories volumes.
///
/// A file with `content` that a service may write to is copied into a volume of its own.
struct TemplateMounts: Sendable {
    /// The top-level entries that the services need.
    private(set) var volumes: Set<String> = []
    private(set) var configs: [String: JSONValue] = [:]
    /// The paths in containers of the files that keep an app's changes.
    private(set) var writableTargets: Set<String> = []
    /// The `content` of mounts, by source.
    private var contents: [String: String] = [:]
    /// The sources that some service mounts writable.
    private var writableSources: Set<String> = []
    private let repository: StackFiles?

    init(_ services: [TemplateDocument.Service], repository: StackFiles?) {
        self.repository = repository
        for mount in services.flatMap({ $0.keys["volumes"]?.entries ?? [] }).compactMap(Mount.init) {
            let path: String = PathText.clean(mount.source)
            contents[path] = contents[path] ?? mount.content
            if !mount.isReadOnly { writableSources.insert(path) }
        }
    }

    /// A bind mount or a volume, in the short or the long syntax.
    private struct Mount {
        var source: String
        var target: String
        var content: String?
        var isReadOnly: Bool

        init?(_ entry: JSONValue) {
            let parts: [String] = entry.text?.splitBytes(at: ":", omittingEmpty: false).map { String($0) } ?? []
            guard ["bind", "volume"].contains(entry["type"]?.text ?? "bind"),
                let source: String = parts.count > 1 ? parts[0] : entry["source"]?.text,
                let target: String = parts.count > 1 ? parts[1] : entry["target"]?.text
            else { return nil }
            (self.source, self.target, content) = (source, target, entry["content"]?.scalar)
            isReadOnly = entry["read_only"]?.scalar == "true" || parts.dropFirst(2).contains { $0.containsBytes("ro") }
            // Coolify's catalogue has this mix of both syntaxes.
            if target.hasByteSuffix(":ro") { (self.target, isReadOnly) = (String(target.dropLast(3)), true) }
        }
    }

    /// - Parameter keys: of a service, with its variables replaced.
    /// - Returns: the texts of the files that the service gets.
    mutating func adapt(_ keys: inout [String: JSONValue]) throws(Problem) -> [String] {
        guard let listed: [JSONValue] = keys["volumes"]?.array else { return [] }
        var (mounts, files): ([JSONValue], [String: File]) = ([], [:])
        for entry in listed {
            guard let mount: Mount = Mount(entry) else {
                mounts.append(entry)
                continue
            }
            let (source, target, isLong): (String, String, Bool) = (mount.source, mount.target, entry.text == nil)
            let path: String = PathText.clean(source)
            let isPath: Bool = source.isEmpty || ".~".utf8.contains(source.utf8.first ?? 0) || source.containsBytes("/")
            let shared: String? = isPath ? try content(of: path, isOwn: source.hasBytePrefix(".")) : nil
            if let text: String = mount.content ?? shared {
                let isInline: Bool = mount.content != nil || contents[path] != nil
                files[PathText.clean(target)] = File(
                    path: path, text: text, isInline: isInline, isReadOnly: mount.isReadOnly)
                continue
            }
            if source.hasBytePrefix("/") {
                var long: [String: JSONValue] = entry.fields.filter {
                    !["is_directory", "isDirectory", "content"].contains($0.key)
                }
                long["type"] = "bind"
                mounts.append(isLong ? .object(long) : entry)
                continue
            }
            let name: String = isPath ? Self.key(source.isEmpty || path == "." ? target : path) : source
            volumes.insert(name)
            var long: [String: JSONValue] = ["type": "volume", "source": .text(name), "target": .text(target)]
            (long["read_only"], long["volume"]) = (mount.isReadOnly ? JSONValue.bool(true) : .none, entry["volume"])
            mounts.append(isPath || isLong ? .object(long) : entry)
            guard isPath, !source.isEmpty else { continue }
            var inner: [String: String] = try repository?.files(below: path) ?? [:]
            for (file, text) in contents where file.hasBytePrefix("\(path)/") {
                inner[String(file.dropFirst(path.count + 1))] = text
            }
            for (file, text) in inner {
                let place: String = PathText.clean("\(target)/\(file)")
                let inside: String = "\(path)/\(file)"
                guard files[place] == nil else { continue }
                files[place] = File(
                    path: inside, text: text, isInline: contents[inside] != nil, isReadOnly: mount.isReadOnly)
            }
        }
        var uses: [JSONValue] = keys["configs"]?.entries ?? []
        for (target, file) in files.sorted(on: \.key) {
            let key: String = addConfig(file)
            var use: [String: JSONValue] = ["source": .text(key), "target": .text(target)]
            // Coolify makes every inline file executable.
            if file.isInline || file.text.hasBytePrefix("#!") || target.hasByteSuffix(".sh") { use["mode"] = "0555" }
            uses.append(.object(use))
            if file.isInline, !file.isReadOnly || writableSources.contains(file.path) {
                mounts.append(addVolume(key, for: file, at: target))
            }
        }
        keys["volumes"] = .array(mounts)
        if !uses.isEmpty { keys["configs"] = .array(uses) }
        return files.values.map(\.text)
    }

    private struct File {
        var path: String
        var text: String
        /// Its text is the `content` of a mount, and not from a repository.
        var isInline: Bool
        var isReadOnly: Bool
    }

    private func content(of path: String, isOwn: Bool) throws(Problem) -> String? {
        if let text: String = contents[path] { return text }
        return isOwn ? try repository?.text(of: path) : nil
    }

    /// - Returns: its key.
    private mutating func addConfig(_ file: File) -> String {
        let config: JSONValue = ["content": .text(file.text)]
        var key: String = Self.key(file.path)
        if configs[key] != nil, configs[key] != config { key += "-\(StableHash.short(file.text))" }
        configs[key] = config
        return key
    }

    /// - Returns: a mount with a subpath, into which the config with the same target is copied.
    private mutating func addVolume(_ name: String, for file: File, at target: String) -> JSONValue {
        volumes.insert(name)
        writableTargets.insert(target)
        return [
            "type": "volume", "source": .text(name), "target": .text(target), "read_only": .bool(file.isReadOnly),
            "volume": ["subpath": "file"],
        ]
    }

    /// The hash keeps `./a-b`, `./a/b` and a volume `a-b` apart.
    private static func key(_ path: String) -> String {
        "\(ObjectName.make(PathText.name(of: path), most: .max).prefix(24))-\(StableHash.short(path))"
    }
}

/// The files beside the Compose file of a Portainer stack. It can read nothing outside its repository.
struct StackFiles: Sendable {
    private static let filesMax: Int = 50

    let files: LocalFiles
    let directory: String

    init(folder: String, composeFile: String) {
        files = ConfinedFiles(directory: folder, noun: "repository").files()
        directory = PathText.directory(of: PathText.clean("\(ConfinedFiles.root)/\(composeFile)"))
    }

    /// Nil for a directory or a missing file.
    func text(of path: String) throws(Problem) -> String? {
        let full: String = PathText.absolute(path, from: directory)
        guard files.kind(full) == .file else { return nil }
        let bytes: [UInt8]
        do { bytes = try files.read(full) } catch {
            throw Problem(.invalidSpec, ConfinedFiles.relative(error.message))
        }
        guard bytes.count <= 1 << 20, !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else {
            throw Problem(
                .invalidSpec, "the stack's file \(Validation.shown(path)) is not text of at most 1 MiB", hint: Self.hint
            )
        }
        return text
    }

    /// By their paths inside the directory.
    func files(below path: String) throws(Problem) -> [String: String] {
        let full: String = PathText.absolute(path, from: directory)
        guard files.kind(full) == .directory, !files.isVoid(full) else { return [:] }
        guard let names: [String] = files.files(below: full, most: Self.filesMax) else {
            throw Problem(
                .invalidSpec, "the stack's directory \(Validation.shown(path)) has more than \(Self.filesMax) files",
                hint: Self.hint)
        }
        var found: [String: String] = [:]
        for name in names { found[name] = try text(of: "\(path)/\(name)") }
        return found
    }

    private static let hint: String = "clone the repository, and deploy it with `hivemind up`"
}
