// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model
internal import ProjectDeploys
internal import SourcePlan

/// The clones and files of each branch's last deploy. With them, git fetches only new objects, and unchanged files keep
/// their times, so that the builder skips them.
///
/// A deploy moves its checkout into its temporary directory, and puts it back only if it is whole. So a crash leaves no
/// half-written one, and any of them can be deleted at any time.
struct KeptCheckouts: Sendable {
    private static let countMax: Int = 32
    private static let idleSecondsMax: Int = 14 * 86_400

    let root: String

    /// Another repository, or an owner with other permissions, starts from nothing.
    static func name(of app: ObjectKey, in source: Source) -> String {
        "\(CommitRun.cacheKey(of: source))-\(String(StableHash.of("\(app.namespace)/\(app.name)".utf8), radix: 36))"
    }

    var names: [String] { ScratchDirectories.names(in: root) }

    /// Replaces an empty directory by the checkout.
    /// - Returns: false if there is none.
    func take(_ name: String, to directory: String) -> Bool { rename("\(root)/\(name)", directory) == 0 }

    /// If this fails, the next deploy clones again.
    func keep(_ directory: String, as name: String) async {
        guard (try? ensureDirectory(root, mode: 0o700)) != nil, hasRoom else { return }
        rename(directory, "\(root)/\(name)")
        if names.count > Self.countMax { await removeUnused(wanted: Set(names)) }
    }

    func removeUnused(wanted: Set<String>) async {
        var idle: [String: Int] = [:]
        for name in names {
            var info = stat()
            if lstat("\(root)/\(name)", &info) == 0 { idle[name] = time(nil) - info.st_mtim.tv_sec }
        }
        for name in Self.unused(idleSeconds: idle, wanted: hasRoom ? wanted : []) where !Task.isCancelled {
            // After the rename, no deploy can take a half-deleted checkout.
            let doomed = "\(root)/\(newID())"
            if rename("\(root)/\(name)", doomed) == 0 { await ScratchDirectories.remove(doomed) }
        }
    }

    static func unused(idleSeconds: [String: Int], wanted: Set<String>) -> [String] {
        let recent = idleSeconds.filter { wanted.contains($0.key) && $0.value <= idleSecondsMax }
        let kept = recent.sorted { $0.value < $1.value }.prefix(countMax).map(\.key)
        return Set(idleSeconds.keys).subtracting(kept).sorted()
    }

    /// Images and volumes need the disk more.
    private var hasRoom: Bool {
        DiskRoom(at: root).map { $0.freeBytes >= min($0.totalBytes / 5, 4 << 30) } ?? false
    }
}
