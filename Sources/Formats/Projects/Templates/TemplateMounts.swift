// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Model

/// Replaces the mounts of a template that need a project directory: files become configs, and directories volumes.
struct TemplateMounts: Sendable {
    /// The top-level entries that the services need.
    private(set) var volumes: Set<String> = []
    private(set) var configs: [String: JSONValue] = [:]
    /// The `content` of mounts, by source.
    private var contents: [String: String] = [:]
    private let repository: StackFiles?

    init(_ services: [TemplateDocument.Service], repository: StackFiles?) {
        self.repository = repository
        for mount in services.flatMap({ $0.keys["volumes"]?.entries ?? [] }) {
            guard let source: String = mount["source"]?.text, let text: String = mount["content"]?.scalar else {
                continue
            }
            contents[PathText.clean(source)] = contents[PathText.clean(source)] ?? text
        }
    }

    /// - Parameter keys: of a service, with its variables replaced.
    mutating func adapt(_ keys: inout [String: JSONValue]) throws(Problem) {
        guard let listed: [JSONValue] = keys["volumes"]?.array else { return }
        var (mounts, files): ([JSONValue], [String: JSONValue]) = ([], [:])
        for entry in listed {
            let parts: [String] = entry.text?.splitBytes(at: ":", omittingEmpty: false).map { String($0) } ?? []
            let source: String? = parts.count > 1 ? parts[0] : entry["source"]?.text
            let type: String = entry["type"]?.text ?? "bind"
            guard let source, let target: String = parts.count > 1 ? parts[1] : entry["target"]?.text,
                type == "bind" || type == "volume"
            else {
                mounts.append(entry)
                continue
            }
            let path: String = PathText.clean(source)
            let isPath: Bool = source.isEmpty || ".~".utf8.contains(source.utf8.first ?? 0) || source.containsBytes("/")
            let shared: String? = isPath ? try content(of: path, isOwn: source.hasBytePrefix(".")) : nil
            if let text: String = entry["content"]?.scalar ?? shared {
                files[PathText.clean(target)] = use(text, of: path, at: target)
                continue
            }
            if source.hasBytePrefix("/") {
                var long: [String: JSONValue] = entry.fields.filter {
                    !["is_directory", "isDirectory", "content"].contains($0.key)
                }
                long["type"] = "bind"
                mounts.append(parts.isEmpty ? .object(long) : entry)
                continue
            }
            let name: String = isPath ? Self.key(source.isEmpty || path == "." ? target : path) : source
            volumes.insert(name)
            let isReadOnly: Bool = entry["read_only"] == true || parts.dropFirst(2).contains { $0.containsBytes("ro") }
            var long: [String: JSONValue] = ["type": "volume", "source": .text(name), "target": .text(target)]
            (long["read_only"], long["volume"]) = (isReadOnly ? JSONValue.bool(true) : .none, entry["volume"])
            mounts.append(isPath || parts.isEmpty ? .object(long) : entry)
            guard isPath, !source.isEmpty else { continue }
            var inner: [String: String] = try repository?.files(below: path) ?? [:]
            for (file, text) in contents where file.hasBytePrefix("\(path)/") {
                inner[String(file.dropFirst(path.count + 1))] = text
            }
            for (file, text) in inner {
                let place: String = PathText.clean("\(target)/\(file)")
                files[place] = files[place] ?? use(text, of: "\(path)/\(file)", at: place)
            }
        }
        keys["volumes"] = .array(mounts)
        guard !files.isEmpty else { return }
        keys["configs"] = .array((keys["configs"]?.entries ?? []) + files.sorted { $0.key < $1.key }.map(\.value))
    }

    private func content(of path: String, isOwn: Bool) throws(Problem) -> String? {
        if let text: String = contents[path] { return text }
        return isOwn ? try repository?.text(of: path) : nil
    }

    private mutating func use(_ text: String, of path: String, at target: String) -> JSONValue {
        // Compose has no empty config.
        let config: JSONValue = ["content": .text(text.isEmpty ? "\n" : text)]
        var key: String = Self.key(path)
        if configs[key] != nil, configs[key] != config { key += "-\(StableHash.short(text))" }
        configs[key] = config
        var entry: [String: JSONValue] = ["source": .text(key), "target": .text(target)]
        if text.hasBytePrefix("#!") || target.hasByteSuffix(".sh") { entry["mode"] = "0555" }
        return .object(entry)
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
