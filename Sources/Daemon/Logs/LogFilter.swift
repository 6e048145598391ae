// SPDX-License-Identifier: Apache-2.0
internal import Model

struct LogFilter: Hashable, Codable, Sendable {
    var service: String?
    /// Id or prefix.
    var task: String?
    /// Lines per task.
    var tail: Int?
    var since: Timestamp?
    var follow: Bool

    func matches(task id: TaskID, service name: String) -> Bool {
        (service == nil || service == ReleaseCommand.service(ofTask: name) ?? name)
            && task.map { id.raw.hasPrefix($0) } ?? true
    }
}
