// SPDX-License-Identifier: Apache-2.0

/// The endpoints for log shipping targets.
public enum LogTargetAPI {
    // The address of a target may contain a secret, so all of these require an admin.
    public static let list = Endpoint<NoBody, ItemList<LogTargetView>>(
        .get, "/v1/log-targets", access: .read(.token), group: .events, summary: "List log targets")
    public static let put = Endpoint<LogTargetRequest, LogTargetView>(
        .put, "/v1/log-targets/{name}", access: .write(.token), group: .events,
        summary: "Create or update a log target",
        statuses: [200, 201])
    public static let test = Endpoint<NoBody, NodesList<LogTargetTrial>>(
        .post, "/v1/log-targets/{name}/test", access: .write(.token), group: .events,
        summary: "Send a test line to a log target from every node")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/log-targets/{name}", access: .write(.token), group: .events, summary: "Delete a log target",
        statuses: [204])
}
