// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for jobs.
public enum JobAPI {
    public static let list = Endpoint<NoBody, ItemList<JobView>>(
        .get, "/v1/jobs", access: .read(.job), group: .jobs, summary: "List jobs",
        query: ["name", "state", "limit", "installations"])
    public static let create = Endpoint<JobRequest, JobView>(
        .post, "/v1/jobs", access: .write(.job), group: .jobs, summary: "Run a job", statuses: [201])
    public static let specOfApp = Endpoint<NoBody, JobSpec>(
        .get, "/v1/apps/{name}/job-spec", access: .read(.app), group: .jobs,
        summary: "Show a job with the settings of an app's service", query: ["service"])
    /// Takes an ID, or a name for its newest job. The job `NAME.install` installs a model, and cancelling it removes
    /// the model.
    public static let get = Endpoint<NoBody, JobView>(
        .get, "/v1/jobs/{name}", access: .read(.job), group: .jobs, summary: "Show a job")
    public static let results = Endpoint<NoBody, JobResults>(
        .get, "/v1/jobs/{name}/results", access: .read(.job), group: .jobs,
        summary: "Show the results of a job's copies")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/jobs/{name}", access: .write(.job), group: .jobs, summary: "Delete a finished job",
        statuses: [204])
    public static let cancel = Endpoint<NoBody, JobView>(
        .post, "/v1/jobs/{name}/cancel", access: .write(.job), group: .jobs, summary: "Cancel a job")
    /// The service's label `hivemind.parameters` lists the variables that it accepts, separated by spaces.
    public static let retry = Endpoint<JobParameters, JobView>(
        .post, "/v1/jobs/{name}/retry", access: .write(.job), group: .jobs, summary: "Retry a job",
        isBodyOptional: true, statuses: [201, 202])
}
