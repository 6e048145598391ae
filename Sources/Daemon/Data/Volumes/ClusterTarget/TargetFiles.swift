// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Reads and writes small files without restic. Each path is relative to the target.
extension TargetConnection {
    private static let fileBytesMax: Int = 4_096

    /// False for a target that only restic can reach.
    package var hasFiles: Bool { target.isBucket || target.isDirectory }

    /// - Returns: nil if there is no such file.
    func readFile(_ path: String) async throws -> [UInt8]? {
        if target.isBucket {
            let client: BucketClient = try bucket()
            let request = BucketClient.Request(method: "GET", name: path, silence: .seconds(10), tries: 3)
            do { return Array(try await client.send(request).body.prefix(Self.fileBytesMax)) } catch {
                if ["NoSuchKey", "NotFound"].contains((error as? BucketFault)?.code) { return nil }
                throw client.problem(error, path)
            }
        }
        let (directory, name) = locate(path)
        guard try await VolumeFile.list(name, in: directory).contains(where: { $0.name == name }) else { return nil }
        return try await StoredFile.open("\(directory)/\(name)").next() ?? []
    }

    /// In a directory, the file's folder must exist.
    func writeFile(_ path: String, _ bytes: [UInt8]) async throws {
        if target.isBucket {
            let client: BucketClient = try bucket()
            let request = BucketClient.Request(method: "PUT", name: path, body: bytes, silence: .seconds(10), tries: 3)
            do { _ = try await client.send(request) } catch { throw client.problem(error, path) }
            return
        }
        let (directory, name) = locate(path)
        try await Self.store(bytes, in: try await VolumeFile.make(name, in: directory))
    }

    /// The paths of the files in a folder.
    func listFiles(in folder: String) async throws -> [String] {
        let found =
            try await target.isBucket
            ? bucket().objects("\(folder)/") : VolumeFile.list("", in: "\(target.url)/\(folder)")
        return found.map { "\(folder)/\($0.name)" }
    }

    static func store(_ bytes: [UInt8], in file: any BackupTarget) async throws {
        do {
            try await file.write(bytes)
            try await file.finish()
        } catch {
            await file.discard()
            throw error
        }
    }

    private func locate(_ path: String) -> (directory: String, name: String) {
        guard let slash = path.lastIndex(of: "/") else { return (target.url, path) }
        return ("\(target.url)/\(path[..<slash])", String(path[path.index(after: slash)...]))
    }
}
