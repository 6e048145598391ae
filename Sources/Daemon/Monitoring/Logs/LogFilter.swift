// SPDX-License-Identifier: Apache-2.0
package import Model

package struct LogFilter: Hashable, Codable, Sendable {
    package var service: String?
    /// Id or prefix.
    package var task: String?
    /// Lines per task.
    package var tail: Int?
    package var since: Timestamp?
    package var follow: Bool

    package init(service: String? = nil, task: String? = nil, tail: Int? = nil, since: Timestamp? = nil, follow: Bool) {
        self.service = service
        self.task = task
        self.tail = tail
        self.since = since
        self.follow = follow
    }

    package func matches(task id: TaskID, service name: String) -> Bool {
        (service == nil || service == ReleaseCommand.service(ofTask: name) ?? name)
            && task.map { id.raw.hasPrefix($0) } ?? true
    }
}
