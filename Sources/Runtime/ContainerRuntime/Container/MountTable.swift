// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Programs

/// The mounts of this process, from `/proc/self/mountinfo`.
struct MountTable: Sendable {
    var text: String

    static func read() -> MountTable { MountTable(text: HostFacts.text("/proc/self/mountinfo") ?? "") }

    /// The mount that holds a path.
    func mount(of given: String) -> (point: String, isShared: Bool)? {
        let path: String = realPath(given) ?? given
        let escaped: String =
            path.parts(between: " ").joined(separator: "\\040") + "/"
        var found: (point: String, isShared: Bool)?
        for line in text.split(separator: "\n") {
            let fields: [Substring] = line.split(separator: " ").prefix { $0 != "-" }
            guard fields.count > 5, fields[4] == "/" || escaped.hasPrefix("\(fields[4])/"),
                fields[4].count >= found?.point.count ?? 0
            else { continue }
            found = (String(fields[4]), fields[6...].contains { $0.hasPrefix("shared:") })
        }
        return found
    }
}
