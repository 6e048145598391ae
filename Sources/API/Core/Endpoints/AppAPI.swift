// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for apps and their releases.
public enum AppAPI {
    public static let list = Endpoint<NoBody, ItemList<AppView>>(
        .get, "/v1/apps", access: .read(.app), group: .apps, summary: "List apps")
    public static let get = Endpoint<NoBody, AppView>(
        .get, "/v1/apps/{name}", access: .read(.app), group: .apps, summary: "Show an app")
    /// Replaces the whole app: send all specs. A spec without `image_digest` resolves its tag again, and a file without
    /// `version` gets the newest. `exact_size` replaces an automatic size. An outdated `plan` gets 412.
    public static let put = Endpoint<PutAppRequest, AppView>(
        .put, "/v1/apps/{name}", access: .write(.app), group: .apps,
        summary: "Create an app or deploy a new release", query: ["plan", "exact_size"], statuses: [200, 202])
    /// Takes the request of a deploy. Show the `message` of each loss to the user.
    public static let plan = Endpoint<PutAppRequest, AppPlanView>(
        .post, "/v1/apps/{name}/plan", access: .write(.app), group: .apps,
        summary: "Show the plan of a deploy without applying it", query: ["plan", "exact_size"])
    public static let stageFile = Endpoint<AppFile, StagedFileView>(
        .post, "/v1/apps/{name}/files", access: .write(.app), group: .apps,
        summary: "Upload a large secret or config for the next deploy")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/apps/{name}", access: .write(.app), group: .apps, summary: "Delete an app", statuses: [202])
    public static let scale = Endpoint<ScaleRequest, AppView>(
        .post, "/v1/apps/{name}/scale", access: .write(.app), group: .apps, summary: "Scale an app",
        statuses: [202])
    public static let getAutoscale = Endpoint<NoBody, ItemList<AutoscaleView>>(
        .get, "/v1/apps/{name}/autoscale", access: .read(.app), group: .apps,
        summary: "Show the autoscaling rules of an app")
    public static let putAutoscale = Endpoint<AutoscaleRequest, AutoscaleView>(
        .put, "/v1/apps/{name}/autoscale", access: .write(.app), group: .apps,
        summary: "Set an autoscaling rule")
    public static let deleteAutoscale = Endpoint<NoBody, NoBody>(
        .delete, "/v1/apps/{name}/autoscale", access: .write(.app), group: .apps,
        summary: "Turn off autoscaling", query: ["service"], statuses: [204])
    public static let restart = Endpoint<NoBody, AppView>(
        .post, "/v1/apps/{name}/restart", access: .write(.app), group: .apps,
        summary: "Restart an app by replacing all its tasks",
        query: ["service"], statuses: [202])
    public static let stop = Endpoint<NoBody, AppView>(
        .post, "/v1/apps/{name}/stop", access: .write(.app), group: .apps,
        summary: "Stop an app and keep its configuration",
        query: ["service"], statuses: [202])
    public static let start = Endpoint<NoBody, AppView>(
        .post, "/v1/apps/{name}/start", access: .write(.app), group: .apps, summary: "Start a stopped app",
        query: ["service"], statuses: [202])
    public static let rollout = Endpoint<RolloutRequest, AppView>(
        .post, "/v1/apps/{name}/rollout", access: .write(.app), group: .apps,
        summary: "Pause, resume, promote or abort a rollout", statuses: [200, 202])
    public static let rename = Endpoint<RenameRequest, AppView>(
        .post, "/v1/apps/{name}/rename", access: .write(.app), group: .apps, summary: "Rename an app")
    public static let releases = Endpoint<NoBody, ItemList<ReleaseView>>(
        .get, "/v1/apps/{name}/releases", access: .read(.app), group: .apps, summary: "List the releases of an app",
        query: ["specs"])
    /// Gets 404 if the release is no longer kept, and 409 if none fits or another app has its port.
    public static let rollback = Endpoint<RollbackRequest, AppView>(
        .post, "/v1/apps/{name}/rollback", access: .write(.app), group: .apps,
        summary: "Roll back to an earlier release",
        isBodyOptional: true, statuses: [200, 202])
    public static let logs = Endpoint<NoBody, RawBody>(
        .get, "/v1/apps/{name}/logs", access: .read(.app), group: .apps, summary: "Read the logs of an app",
        query: ["follow", "tail", "since", "service", "task"], replyType: "application/x-ndjson")

    /// The endpoint that performs an action on an app or on one of its services.
    public static func endpoint(for action: ServiceAction) -> Endpoint<NoBody, AppView> {
        switch action {
        case .start: start
        case .stop: stop
        case .restart: restart
        }
    }
}
