// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc

/// The archives of pinned programs that the scripts in `packaging` download.
package enum ShippedArchive {
    /// Looks in the installation, and then in the cache of a checkout's user.
    package static func path(of name: String) -> String? {
        let home: String? = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_dir) }
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let caches: [String?] =
            [environment["XDG_CACHE_HOME"]] + [environment["HOME"], home].map { $0.map { "\($0)/.cache" } }
        let own: String? = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let library: String? = own.map { "/\($0.split(separator: "/").dropLast().joined(separator: "/"))/../lib" }
        return ([library] + caches).compactMap { $0.map { "\($0)/hivemind/\(name)" } }.first { access($0, R_OK) == 0 }
    }
}
