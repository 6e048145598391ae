// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// A directory, or one file, on the machine of the store.
struct LocalFolder: Folder {
    let location: String
    /// On a server, no path may leave this directory.
    private let boundary: String?
    /// Set if the connector names one file.
    private let onlyFile: String?

    init(_ path: String, in store: FeatureStore) throws {
        guard !path.isEmpty, !path.utf8.contains(0) else {
            throw HopsError(.invalid, "a file connector needs a --path")
        }
        let resolved: String
        boundary = store.isLocal ? nil : try Self.boundary(of: store)
        if let boundary {
            // One error for both cases, so that clients cannot learn which files the server has.
            guard let found = try? Files.resolve(path.hasBytePrefix("/") ? path : "\(boundary)/\(path)"),
                Self.contains(boundary, found)
            else {
                throw HopsError(
                    .denied, "`\(path)` is not among the files that the server offers to this project",
                    hint: "give a path below `\(boundary)` on the server")
            }
            resolved = found
        } else {
            resolved = try Files.resolve(path)
        }
        location = Files.isDirectory(resolved) ? resolved : Files.parent(resolved)
        onlyFile = location == resolved ? nil : resolved.splitBytes(at: "/").last
    }

    func test() throws -> String {
        guard access(location, R_OK | X_OK) == 0 else { throw Files.error("read `\(location)`") }
        return "`\(location)` is readable"
    }

    func list(prefix: String, each receive: (SourceFile) throws -> Void) throws {
        // The walk only compares names with the prefix, so a prefix with `..` matches nothing.
        func walk(_ directory: String, _ start: String, ancestors: [String]) throws {
            guard access(directory, R_OK | X_OK) == 0 else { throw Files.error("read `\(directory)`") }
            for entry in onlyFile.map({ [$0] }) ?? Files.list(directory) {
                let name = start + entry
                guard name.hasBytePrefix(prefix) || prefix.hasBytePrefix(name + "/"),
                    let path = try? Files.resolve("\(directory)/\(entry)"), Self.contains(boundary ?? "/", path)
                else { continue }
                if Files.isDirectory(path), !ancestors.contains(path), entry != "lost+found" {
                    try walk(path, name + "/", ancestors: ancestors + [path])
                } else if Files.isRegular(path), name.hasBytePrefix(prefix) {
                    try receive(SourceFile(name: name, bytes: Files.size(path), origin: path))
                }
            }
        }
        try walk(location, "", ancestors: [location])
    }

    func stage(_ file: SourceFile, at path: String) throws -> String {
        guard symlink(file.origin, path) == 0 else { throw Files.error("read `\(file.name)`") }
        return file.origin
    }

    private static func boundary(of store: FeatureStore) throws -> String {
        let hint =
            "put the files in DIR/\(store.project), and start the server with HOPS_FILE_ROOT=DIR; "
            + "on a cluster, use `hops setup --file-root`"
        guard let root = environmentValue("HOPS_FILE_ROOT"), let area = try? Files.resolve("\(root)/\(store.project)")
        else { throw HopsError(.denied, "the server offers no files to project `\(store.project)`", hint: hint) }
        let isDefault = store.project == FeatureStore.defaultProject
        let storeRoot = isDefault ? store.directory : Files.parent(Files.parent(store.directory))
        guard !contains(area, storeRoot), !contains(storeRoot, area) else {
            throw HopsError(.denied, "HOPS_FILE_ROOT overlaps the store", hint: "give it a directory of its own")
        }
        return area
    }

    private static func contains(_ directory: String, _ path: String) -> Bool {
        directory == "/" || (path + "/").hasBytePrefix(directory + "/")
    }
}
