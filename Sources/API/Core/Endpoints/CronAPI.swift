// SPDX-License-Identifier: Apache-2.0

/// The endpoints for scheduled jobs.
public enum CronAPI {
    public static let list = Endpoint<NoBody, ItemList<CronView>>(
        .get, "/v1/crons", access: .read(.cron), group: .jobs, summary: "List schedules")
    public static let get = Endpoint<NoBody, CronView>(
        .get, "/v1/crons/{name}", access: .read(.cron), group: .jobs, summary: "Show a schedule")
    public static let put = Endpoint<CronRequest, CronView>(
        .put, "/v1/crons/{name}", access: .write(.cron), group: .jobs, summary: "Create or update a schedule",
        statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/crons/{name}", access: .write(.cron), group: .jobs, summary: "Delete a schedule", statuses: [204])
    public static let pause = Endpoint<NoBody, CronView>(
        .post, "/v1/crons/{name}/pause", access: .write(.cron), group: .jobs, summary: "Pause a schedule")
    public static let resume = Endpoint<NoBody, CronView>(
        .post, "/v1/crons/{name}/resume", access: .write(.cron), group: .jobs, summary: "Resume a schedule")
    public static let trigger = Endpoint<JobParameters, JobView>(
        .post, "/v1/crons/{name}/trigger", access: .write(.cron), group: .jobs, summary: "Run a schedule's job now",
        isBodyOptional: true, statuses: [201])
}
