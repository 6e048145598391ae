// SPDX-License-Identifier: Apache-2.0
internal import Model

extension APIOperation {
    static let jobs = [
        APIOperation(
            route: "GET /v1/jobs", summary: "List jobs", query: ["name", "state", "limit", "installations"],
            answer: .json(ItemList<JobView>.self)),
        APIOperation(
            route: "POST /v1/jobs", summary: "Run a job", body: .json(JobRequest.self), answer: .json(JobView.self),
            status: [201]),
        APIOperation(route: "GET /v1/jobs/{name}", summary: "Show a job", answer: .json(JobView.self)),
        APIOperation(
            route: "GET /v1/jobs/{name}/results", summary: "Show what the copies of a job gave as their results",
            answer: .json(JobResults.self)),
        APIOperation(route: "DELETE /v1/jobs/{name}", summary: "Forget a job that is over", status: [204]),
        APIOperation(route: "POST /v1/jobs/{name}/cancel", summary: "End a job", answer: .json(JobView.self)),
        APIOperation(
            route: "POST /v1/jobs/{name}/retry", summary: "Run a job again", body: .json(JobParameters.self),
            isBodyOptional: true, answer: .json(JobView.self), status: [201, 202]),
        APIOperation(route: "GET /v1/crons", summary: "List schedules", answer: .json(ItemList<CronView>.self)),
        APIOperation(route: "GET /v1/crons/{name}", summary: "Show a schedule", answer: .json(CronView.self)),
        APIOperation(
            route: "PUT /v1/crons/{name}", summary: "Make or change a schedule", body: .json(CronRequest.self),
            answer: .json(CronView.self), status: [200, 201]),
        APIOperation(route: "DELETE /v1/crons/{name}", summary: "Delete a schedule", status: [204]),
        APIOperation(
            route: "POST /v1/crons/{name}/pause", summary: "Let a schedule rest", answer: .json(CronView.self)),
        APIOperation(
            route: "POST /v1/crons/{name}/resume", summary: "Let a schedule go on", answer: .json(CronView.self)),
        APIOperation(
            route: "POST /v1/crons/{name}/trigger", summary: "Run a schedule's job now",
            body: .json(JobParameters.self), isBodyOptional: true, answer: .json(JobView.self),
            status: [201]),
    ]
}
