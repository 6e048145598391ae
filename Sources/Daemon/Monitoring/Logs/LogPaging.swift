// SPDX-License-Identifier: Apache-2.0
package import ContainerRuntime
package import Model
package import TaskLogs

/// A runtime whose logs can be read on from a place in another life of the process.
package protocol LogPaging: Sendable {
    func logPages(of task: TaskID, after place: TaskLogPlace?, since: Timestamp) -> TaskLogPages?
}

extension ContainerdRuntime: LogPaging {}
