// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Recognises the files of a database server by their names, whatever its image is called.
package enum DatabaseFiles: String, Sendable {
    case postgres = "PostgreSQL"
    case mysql = "MySQL or MariaDB"
    case mongo = "MongoDB"
    /// With an append-only file, which has every write.
    case redis = "Redis or Valkey"
    /// Without one. Its file has only the last snapshot.
    case redisSnapshot = "Redis or Valkey without appendonly"

    private static let depthMax: Int = 5
    private static let directoriesMax: Int = 5000
    /// A directory of uploads must not use up the whole search.
    private static let probesMax: Int = 500
    private static let namesMax: Int = 50_000

    /// Searches the upper levels of a directory, the nearest first. Blocks.
    package static func find(in path: String) throws -> DatabaseFiles? {
        let root: OpenFile = try OpenFile(directory: path)
        var cursor: PathCursor = PathCursor(root)
        var queue: [(path: [UInt8], depth: Int)] = [(Array(".".utf8), 0)]
        var (next, snapshot): (Int, DatabaseFiles?) = (0, nil)
        while next < queue.count {
            let (path, depth) = queue[next]
            next += 1
            guard let (parent, name) = try cursor.parent(of: path),
                let directory = try parent.open(name, O_RDONLY | O_DIRECTORY)
            else { continue }
            let names: [[UInt8]] = try directory.names(countMax: namesMax)
            for name in names {
                guard let found = DatabaseFiles(name: String(decoding: name, as: UTF8.self)) else { continue }
                guard found == .redisSnapshot else { return found }
                snapshot = found
            }
            for name in names.prefix(probesMax) where depth < depthMax && queue.count < directoriesMax {
                guard let status = try directory.status(of: name.terminated), status.raw.st_mode & S_IFMT == S_IFDIR
                else { continue }
                queue.append((path + [UInt8(ascii: "/")] + name, depth + 1))
            }
        }
        return snapshot
    }

    /// The names include those of logs and tablespaces, which can be on a volume of their own.
    package init?(name: String) {
        func has(prefixes: [String] = [], suffixes: [String] = []) -> Bool {
            prefixes.contains { name.utf8.starts(with: $0.utf8) }
                || suffixes.contains { name.utf8.reversed().starts(with: $0.utf8.reversed()) }
        }
        let isTablespace: Bool =
            has(prefixes: ["PG_"]) && name.utf8.dropFirst(3).first.map { (48...57).contains($0) } == true
        if name == "PG_VERSION" || name == "archive_status" || isTablespace {
            self = .postgres
        } else if has(prefixes: ["ibdata", "ib_logfile", "#innodb_redo", "aria_log"], suffixes: [".ibd", ".MYD"]) {
            self = .mysql
        } else if has(prefixes: ["WiredTiger"], suffixes: [".wt"]) {
            self = .mongo
        } else if has(suffixes: [".aof"]) {
            self = .redis
        } else if has(suffixes: [".rdb"]) {
            self = .redisSnapshot
        } else {
            return nil
        }
    }
}
