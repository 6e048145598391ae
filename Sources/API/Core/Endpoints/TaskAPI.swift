// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for tasks, their logs and their resource usage.
public enum TaskAPI {
    /// `target` lists `APP`, `APP/SERVICE` or `APP.N`. `task` and `previous` include ended tasks.
    public static let logs = Endpoint<NoBody, RawBody>(
        .get, "/v1/logs", access: .read(.task), group: .apps, summary: "Read the logs of several apps",
        query: ["target", "task", "follow", "tail", "since", "until", "grep", "previous"],
        replyType: "application/x-ndjson")
    public static let list = Endpoint<NoBody, TaskListView>(
        .get, "/v1/tasks", access: .read(.task), group: .apps, summary: "List tasks", query: ["app", "all"])
    /// A unique prefix of the ID is enough.
    public static let get = Endpoint<NoBody, TaskView>(
        .get, "/v1/tasks/{id}", access: .read(.task), group: .apps, summary: "Show a task")
    /// Gets 409 if the task is not running, as do `pause` and `processes`.
    public static let kill = Endpoint<SignalRequest, NoBody>(
        .post, "/v1/tasks/{id}/kill", access: .write(.task), group: .apps, summary: "Send a signal to a task",
        isBodyOptional: true, statuses: [204])
    public static let pause = Endpoint<NoBody, TaskView>(
        .post, "/v1/tasks/{id}/pause", access: .write(.task), group: .apps, summary: "Pause the processes of a task")
    public static let unpause = Endpoint<NoBody, TaskView>(
        .post, "/v1/tasks/{id}/unpause", access: .write(.task), group: .apps, summary: "Resume a paused task")
    public static let processes = Endpoint<NoBody, ItemList<TaskProcess>>(
        .get, "/v1/tasks/{id}/processes", access: .read(.task), group: .apps,
        summary: "List the processes in a container")
    public static let stats = Endpoint<NoBody, NodesList<TaskStatsView>>(
        .get, "/v1/stats", access: .read(.task), group: .apps, summary: "Show the resource usage of tasks",
        query: ["app", "task"])
}
