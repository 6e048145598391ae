// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
package import Compose
internal import Model
internal import Synchronization

/// A loaded project, with the text from which the cluster can load it again.
package struct RecordedProject: Sendable {
    package var project: Project
    package var kept: KeptProject

    package init(_ request: ComposeRequest, _ access: FileAccess, origin: String) throws(ComposeError) {
        let reads: Mutex<[(path: String, bytes: [UInt8])]> = Mutex([])
        let recording: FileAccess = FileAccess(
            kind: access.kind,
            read: { (path: String) throws(FileAccess.Failure) -> [UInt8] in
                let bytes: [UInt8] = try access.read(path)
                // One byte more than fits shows that the project is too large.
                reads.withLock { all in
                    let isKnown: Bool = all.contains { $0.path == path }
                    all.append((path, isKnown ? [] : Array(bytes.prefix(KeptProject.bytesMax + 1))))
                }
                return bytes
            })
        project = try request.load(recording)
        kept = Self.record(project, reads: reads.withLock { $0 }, shell: request.environment, origin: origin)
    }

    private static func record(
        _ project: Project, reads: [(path: String, bytes: [UInt8])], shell: [String: String], origin: String
    ) -> KeptProject {
        let source: Project.Origin = project.origin
        var kept: KeptProject = KeptProject(origin: origin)
        (kept.directory, kept.profiles) = (project.directory, source.profiles)
        kept.composeFiles = source.composeFiles.map { relative($0, to: project.directory) }
        var seen: Set<String> = []
        for (path, bytes) in reads where seen.insert(path).inserted {
            // A file of variables may have values for other purposes. It is kept only if a service also reads it.
            guard reads.count(where: { $0.path == path }) > source.variableFiles.count(where: { $0 == path }) else {
                continue
            }
            guard let text = String(validating: bytes, as: UTF8.self) else { return KeptProject(origin: origin) }
            kept.files.append(KeptProject.File(path: relative(path, to: project.directory), text: Secret(text)))
        }
        // The values of a kept `.env` are not repeated, because they would override its edits.
        let hasDefault: Bool =
            source.variableFiles == [PathText.absolute(".env", from: project.directory)]
            && kept.files.contains { $0.path == ".env" }
        let usesHome: Bool = kept.files.contains { $0.text.text.containsBytes("~/") }
        for name in Set(source.uses.map(\.name) + (usesHome ? ["HOME"] : [])).sorted()
        where name != "COMPOSE_PROJECT_NAME" {
            guard let value: String = hasDefault && name != "PWD" ? shell[name] : source.values[name] else { continue }
            // The directory of a received project is not a path of any machine.
            if name == "PWD", value.hasBytePrefix(ConfinedFiles.root) { continue }
            kept.variables.append(KeptProject.Variable(name: name, value: Secret(value)))
        }
        return kept.isTooLarge ? KeptProject(origin: origin) : kept
    }

    private static func relative(_ path: String, to directory: String) -> String {
        guard path != "-" else { return "stdin.yaml" }
        let (parts, base): ([Substring], [Substring]) = (path.split(separator: "/"), directory.split(separator: "/"))
        let shared: Int = zip(parts, base).prefix { $0 == $1 }.count
        return (Array(repeating: "..", count: base.count - shared) + parts.dropFirst(shared)).joined(separator: "/")
    }
}

extension KeptProject {
    /// The request and the files that load the project again, in a directory that has only these files.
    func restored(in place: String) -> (request: ComposeRequest, files: LocalFiles) {
        var texts: [String: [UInt8]] = [:]
        // A Compose file can also name a file by its absolute path.
        for base in [directory, place] {
            for file in files { texts[PathText.clean("\(base)/\(file.path)")] = Array(file.text.text.utf8) }
        }
        var environment: [String: String] = [:]
        for variable in variables { environment[variable.name] = variable.value?.text }
        // A kept `.env` may name profiles that the deploy has overridden, or that the edit has removed.
        environment["COMPOSE_PROFILES"] = profiles.joined(separator: ",")
        var request: ComposeRequest = ComposeRequest(environment: environment, currentDirectory: place)
        (request.files, request.projectDirectory) = (composeFiles.map { "\(place)/\($0)" }, place)
        let access: FileAccess = FileAccess(
            kind: { [texts] path in texts[path] != nil ? .file : path == place ? .directory : .missing },
            read: { [texts] (path: String) throws(FileAccess.Failure) -> [UInt8] in
                guard let bytes: [UInt8] = texts[path] else { throw FileAccess.Failure("the cluster has not kept it") }
                return bytes
            })
        return (request, LocalFiles(access: access, list: { _, _ in nil }))
    }
}
