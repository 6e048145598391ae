// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsModel

/// A tree of files: a directory, or a prefix in a bucket.
protocol Folder {
    /// The absolute path or URL that users may put in front of a file's name.
    var location: String { get }
    func test() throws -> String
    /// Passes on each file whose relative name starts with the prefix.
    func list(prefix: String, each receive: (SourceFile) throws -> Void) throws
    /// Makes a file available at a new scratch path.
    /// - Returns: the path of the data, which differs if the new path is a symbolic link.
    func stage(_ file: SourceFile, at path: String) throws -> String
}

struct SourceFile {
    /// Relative to the folder.
    var name: String
    var bytes: Int64
    /// The resolved path, or the key of the object.
    var origin: String
    var tag = ""

    /// Nil for a file that holds no table.
    var format: String? {
        ["parquet", "csv", "tsv", "json", "jsonl", "ndjson"].first { name.lowercased().hasByteSuffix("." + $0) }
    }

    /// The `name=value` folders in the name.
    var partitions: [(name: String, value: String)] {
        name.splitBytes(at: "/").dropLast().map { $0.splitBytes(at: "=") }.filter { $0.count == 2 }.map {
            ($0[0], $0[1])
        }
    }
}

extension Folder {
    /// The data files, sorted by name. Names that start with `.` or `_` belong to the programs that wrote the files.
    func files(prefix: String) throws -> [SourceFile] { try all(prefix: prefix).filter(Self.isData) }

    /// The files of a table: a file with or without its extension, a folder, or a pattern with `*`, `?` and `[]`.
    func files(ofTable name: String) throws -> [SourceFile] {
        let literal = String(decoding: name.utf8.prefix { !"*?[".utf8.contains($0) }, as: UTF8.self)
        let listed = try all(prefix: literal)
        let folder = name.isEmpty || name.hasByteSuffix("/") ? name : name + "/"
        // The files of such a table also hold its deleted rows.
        for marker in ["_delta_log/", ".hoodie/"]
        where listed.contains(where: { $0.name.hasBytePrefix(folder + marker) }) {
            throw HopsError(
                .invalid, "`\(name)` is a Delta Lake or Hudi table, which hops cannot read",
                hint: "export it as plain Parquet files")
        }
        let files = listed.filter(Self.isData)
        let byStem = files.filter { $0.name == "\(name).\($0.format ?? "")" }
        let choices = [
            files.filter { $0.name == name }, byStem, files.filter { $0.name.hasBytePrefix(folder) },
            files.filter { fnmatch(name, $0.name, name.containsBytes("**") ? 0 : FNM_PATHNAME) == 0 },
        ]
        guard byStem.count < 2 else {
            throw HopsError(
                .invalid, "several files are named `\(name)`", hint: "add the extension, as in `\(byStem[0].name)`")
        }
        return choices.first { !$0.isEmpty } ?? []
    }

    private static func isData(_ file: SourceFile) -> Bool {
        file.format != nil && !file.name.splitBytes(at: "/").contains { $0.hasBytePrefix(".") || $0.hasBytePrefix("_") }
    }

    private func all(prefix: String) throws -> [SourceFile] {
        var files: [SourceFile] = []
        try list(prefix: prefix) { file in
            guard files.count < 100_000 else {
                throw HopsError(
                    .invalid, "`\(location)` has more than 100000 files", hint: "choose a folder with --database")
            }
            files.append(file)
        }
        return files.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }
}
