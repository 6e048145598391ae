// SPDX-License-Identifier: Apache-2.0

/// The endpoints for the targets of alert notifications.
public enum NotifyAPI {
    // The address of a target may contain a secret, so all of these require an admin.
    public static let list = Endpoint<NoBody, ItemList<NotifyTargetView>>(
        .get, "/v1/notify", access: .read(.token), group: .events, summary: "List notification targets")
    /// A new target must accept a test message, as must a log target.
    public static let put = Endpoint<NotifyRequest, NotifyTargetView>(
        .put, "/v1/notify/{name}", access: .write(.token), group: .events,
        summary: "Create or update a notification target",
        statuses: [200, 201])
    public static let test = Endpoint<NoBody, NotifyTestView>(
        .post, "/v1/notify/{name}/test", access: .write(.token), group: .events, summary: "Send a test notification")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/notify/{name}", access: .write(.token), group: .events, summary: "Delete a notification target",
        statuses: [204])
}
