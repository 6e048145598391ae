// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Testing

@testable import CommandSupport

struct TaskTargetTests {
    @Test func `the task that was chosen is named with its service, where that is not the app's name`() {
        var task = Sample.task("abcdefghijkm")
        #expect(TaskTarget.name(of: task) == "abcdefghijkm")
        task.replica = 2
        #expect(TaskTarget.name(of: task) == "web.2")
        task.service = "worker"
        #expect(TaskTarget.name(of: task) == "web/worker.2")
    }
}
