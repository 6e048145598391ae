// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import CommandSupport

struct TaskTargetTests {
    @Test func `the task that was chosen is named with its service, where that is not the app's name`() {
        var task = Sample.task("abcdefghijkm")
        expectEqual(TaskTarget.name(of: task), "abcdefghijkm")
        task.replica = 2
        expectEqual(TaskTarget.name(of: task), "web.2")
        task.service = "worker"
        expectEqual(TaskTarget.name(of: task), "web/worker.2")
    }
}
