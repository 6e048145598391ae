// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HTTPAPI
internal import Model

/// Docker Compose does not send `x-hivemind`, but a label has the paths of its files, which are usually on this machine.
enum ComposeExtensions {
    private static let filesMax: Int = 8
    private static let bytesMax: Int = 1 << 18

    /// Reads files only for an admin, because the caller chooses the paths.
    static func warnings(for labels: [String: String], _ caller: Caller) -> [String] {
        guard caller.role == .admin, caller.namespace == nil else { return [] }
        let paths: [String] = (labels["com.docker.compose.project.config_files"] ?? "").splitBytes(at: ",")
        return paths.prefix(filesMax).filter(hasExtension).map { path in
            "`x-hivemind` in \(path) has no effect with Docker Compose: no routes, schedules, backups, standbys, "
                + "databases or autoscaling are set up; deploy the project with `hivemind up`"
        }
    }

    private static func hasExtension(_ path: String) -> Bool {
        var facts: stat = stat()
        guard path.hasPrefix("/"), stat(path, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else { return false }
        let file: Int32 = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        var bytes: [UInt8] = [UInt8](repeating: 0, count: bytesMax)
        let count: Int = max(0, read(file, &bytes, bytesMax))
        return String(decoding: bytes[..<count], as: UTF8.self).splitBytes(at: "\n").contains { line in
            let code: String = line.splitBytes(at: "#", omittingEmpty: false).first ?? ""
            return code.containsBytes("x-hivemind:") || code.containsBytes("\"x-hivemind\"")
        }
    }
}
