// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// The pinned programs, and archives of them, that the scripts in `packaging` download.
package enum ShippedArchive {
    /// Looks in the installation, and then in the cache of a checkout's user.
    package static func path(of name: String) -> String? {
        let home = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_dir) }
        let caches = [variable("XDG_CACHE_HOME")] + [variable("HOME"), home].map { $0.map { "\($0)/.cache" } }
        let own = resolved("/proc/self/exe")?.split(separator: "/").dropLast().joined(separator: "/")
        let folders = [own.map { "/\($0)/../lib" }] + caches
        let paths = folders.compactMap { $0.map { "\($0)/hivemind/\(name)" } }
        return paths.first { access($0, R_OK) == 0 }.flatMap(resolved)
    }

    private static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

    /// After an upgrade, the link to the running program has the suffix " (deleted)", which `realpath` rejects.
    private static func resolved(_ path: String) -> String? {
        if let real = realPath(path) { return real }
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let count = readlink(path, &bytes, bytes.count)
        return count > 0 ? String(decoding: bytes[..<count], as: UTF8.self) : nil
    }
}
