// SPDX-License-Identifier: Apache-2.0

/// The endpoints for clients of model managers, at the paths that they expect.
public enum ManagerAPI {
    /// A bare array of served models, which add `id, displayName, hfModelId`.
    public static let models = Endpoint<NoBody, RawBody>(
        .get, "/models", access: .aliasOf(ModelAPI.list.description), group: .events,
        summary: "List served models (model manager API)", replyType: "application/json",
        id: "getManagerModels")
    /// Adds `inferenceService {name, url, ready, conditions}, deployments, updatedAt`.
    public static let modelStatus = Endpoint<NoBody, RawBody>(
        .get, "/models/status", access: .aliasOf(ModelAPI.list.description), group: .events,
        summary: "Show the status of served models (model manager API)", replyType: "application/json")
    /// Takes `{id, hfModelId, runtime, vllm, env}`, and returns `valid, errors, checks, generatedAt`, with 400 if
    /// invalid.
    public static let validateCatalog = Endpoint<RawBody, RawBody>(
        .post, "/catalog/validate", access: .aliasOf(ModelAPI.check.description), group: .events,
        summary: "Validate a model definition (model manager API)", bodyType: "application/json",
        replyType: "application/json")
    /// Takes `{hfModelId, revision, target, files}`, and adds `status, job, jobUrl, target`.
    public static let installWeights = Endpoint<RawBody, RawBody>(
        .post, "/weights/install", access: .aliasOf(WeightsAPI.install.description), group: .events,
        summary: "Install a model (model manager API)", bodyType: "application/json",
        replyType: "application/json", statuses: [200, 202])
    /// Adds `results`.
    public static let searchHub = Endpoint<NoBody, RawBody>(
        .get, "/huggingface/search", access: .aliasOf(HubAPI.search.description), group: .events,
        summary: "Search for models on a hub (model manager API)", query: ["q", "limit", "endpoint", "compatibleOnly"],
        replyType: "application/json")
    /// Adds `status, count`.
    public static let refreshHub = Endpoint<HubRefreshRequest, RawBody>(
        .post, "/huggingface/refresh", access: .aliasOf(HubAPI.refresh.description), group: .events,
        summary: "Refresh the cached data of a hub (model manager API)", query: ["endpoint"], isBodyOptional: true,
        replyType: "application/json")
    /// Repeats `items` as `jobs`. Each adds `type, status, stage, message, error, payload, result, createdAt,
    /// updatedAt`.
    public static let jobs = Endpoint<NoBody, RawBody>(
        .get, "/jobs", access: .aliasOf(JobAPI.list.description), group: .events,
        summary: "List jobs and installations (model manager API)",
        query: ["name", "state", "status", "type", "modelId", "limit"], replyType: "application/json",
        id: "getManagerJobs")
    public static let job = Endpoint<NoBody, RawBody>(
        .get, "/jobs/{name}", access: .aliasOf(JobAPI.get.description), group: .events,
        summary: "Show a job or an installation (model manager API)", replyType: "application/json",
        id: "getManagerJob")
    public static let cancelJob = Endpoint<NoBody, RawBody>(
        .post, "/jobs/{name}/cancel", access: .aliasOf(JobAPI.cancel.description), group: .events,
        summary: "Cancel a job or an installation (model manager API)", replyType: "application/json",
        id: "cancelManagerJob")
    public static let retryJob = Endpoint<JobParameters, RawBody>(
        .post, "/jobs/{name}/retry", access: .aliasOf(JobAPI.retry.description), group: .events,
        summary: "Retry a job or an installation (model manager API)", isBodyOptional: true,
        replyType: "application/json",
        statuses: [201, 202], id: "retryManagerJob")
    /// Names model and hub events by their `type`. `stream.seed.start` and `stream.seed.complete` enclose the backlog.
    public static let events = Endpoint<NoBody, RawBody>(
        .get, "/events", access: .aliasOf(EventAPI.stream.description), group: .events,
        summary: "Stream events (model manager API)", query: ["after", "kind", "namespace"],
        replyType: "text/event-stream", id: "getManagerEvents")
    public static let systemInfo = Endpoint<NoBody, StatusView>(
        .get, "/system/info", access: .aliasOf(SystemAPI.status.description), group: .events,
        summary: "Show the status of this node (model manager API)")
}
