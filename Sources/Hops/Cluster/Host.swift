// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel

/// Finds programs and shared libraries on this machine.
public enum Host {
    /// - Parameter name: a path, or a name to look up in PATH.
    public static func program(_ name: String) -> String? {
        if name.containsBytes("/") { return Files.isExecutable(name) ? name : nil }
        let directories = (environmentValue("PATH")?.splitBytes(at: ":") ?? []) + ["/usr/bin", "/bin", "/sbin"]
        return directories.map { "\($0)/\(name)" }.first(where: Files.isExecutable)
    }

    /// The paths of those libraries that are installed, such as `libpq.so.5`.
    public static func libraries(named names: [String]) throws -> [String] {
        let paths = try lines(of: "ldconfig", ["-p"]).compactMap { $0.splitBytes(at: ">", maxSplits: 1).last?.trimmed }
        return names.compactMap { name in paths.first { $0.hasByteSuffix("/" + name) } }
    }

    /// The libraries that these files load, as the loader names them. Other kinds of files have none.
    static func dependencies(of files: [String]) throws -> Set<String> {
        var found: Set<String> = []
        for start in stride(from: 0, to: files.count, by: 500) {
            for line in try lines(of: "ldd", Array(files[start...].prefix(500))) where line.hasBytePrefix("\t") {
                guard let slash = line.firstIndex(of: "/"), let end = line.lastIndex(of: "("), slash < end else {
                    continue
                }
                found.insert(String(line[slash..<end]).trimmed)
            }
        }
        return found.filter(Files.isRegular)
    }

    private static func lines(of name: String, _ arguments: [String]) throws -> [String] {
        guard let path = program(name) else {
            throw HopsError(.failed, "cannot build an image without `\(name)`", hint: "install the tools of glibc")
        }
        var bytes: [UInt8] = []
        // ldd fails if one of the files is a script or a static program, and still lists the others.
        _ = try ChildProcess.run(path, arguments, timeout: .seconds(300)) { bytes += $0 }
        return bytes.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
    }
}

extension Layer {
    /// Adds the libraries that the layer's files load, at the paths that they have on this machine.
    mutating func addDependencies() throws {
        var (sources, loadable) = (Set<String>(), [String]())
        for case (let path, .file(let source)) in entries
        where !source.hasByteSuffix(".pyc") && !source.hasByteSuffix(".py") {
            sources.insert(source)
            if path.hasByteSuffix(".so") || path.containsBytes(".so.") || path.containsBytes("/bin/") {
                loadable.append(source)
            }
        }
        let libraries = try Host.dependencies(of: loadable.sorted()).sorted()
        let system = libraries.first { $0.hasByteSuffix("/libc.so.6") }.map(Files.parent)
        for library in libraries where !sources.contains(Self.normalized(library)) {
            add(.file(source: library), at: library)
            // The image has no ld.so.cache, so the loader must find such a library in its default directory.
            guard let system, library.hasBytePrefix("/usr/local/lib"), let name = library.splitBytes(at: "/").last
            else { continue }
            if entries["\(system)/\(name)"] == nil { add(.link(library), at: "\(system)/\(name)") }
        }
    }
}
