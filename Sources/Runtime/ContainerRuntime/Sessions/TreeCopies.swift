// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Synchronization

/// Remembers the files that the first copy of a move has sent. Without that list, the second copy sends all files again.
final class TreeCopies: Sendable {
    /// A `TreeMemory` in a file without a name.
    final class List: Sendable {
        let file: Int32

        /// It stays empty without a directory, and on a disk that takes no new file.
        fileprivate init(beside directory: String?) {
            var name = Array("\(directory ?? "").XXXXXX".utf8CString)
            let created = directory == nil ? -1 : mkstemp(&name)
            if created >= 0 { unlink(name) }
            file = created >= 0 ? created : open("/dev/null", O_RDWR)
            _ = fcntl(file, F_SETFD, FD_CLOEXEC)
        }

        deinit { close(file) }
    }

    /// Some moves never reach their second copy, so newer lists replace older ones.
    private static let perShareMax: Int = 4
    private static let listsMax: Int = 64

    private let lists: Mutex<[(directory: String, share: String?, list: List)]> = Mutex([])

    func begin(_ directory: String, for share: String?) -> List {
        let list = List(beside: directory)
        lists.withLock { lists in
            lists.removeAll { $0.directory == directory }
            lists.append((directory, share, list))
            let own = lists.indices.filter { lists[$0].share == share }
            if own.count > Self.perShareMax { lists.remove(at: own[0]) }
            if lists.count > Self.listsMax { lists.removeFirst() }
        }
        return list
    }

    func end(_ directory: String) -> List {
        lists.withLock { lists in lists.firstIndex { $0.directory == directory }.map { lists.remove(at: $0).list } }
            ?? List(beside: nil)
    }
}
