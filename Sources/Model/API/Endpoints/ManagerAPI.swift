// SPDX-License-Identifier: Apache-2.0

/// The endpoints for clients of model managers, at the paths that they expect.
public enum ManagerAPI {
    public static let models = Endpoint<NoBody, RawBody>(
        .get, "/models", access: .aliasOf(ModelAPI.list.description), group: .events,
        summary: "List served models, for clients of model managers", replyType: "application/json",
        id: "getManagerModels")
    public static let modelStatus = Endpoint<NoBody, RawBody>(
        .get, "/models/status", access: .aliasOf(ModelAPI.list.description), group: .events,
        summary: "Show how served models are, for clients of model managers", replyType: "application/json")
    public static let validateCatalog = Endpoint<RawBody, RawBody>(
        .post, "/catalog/validate", access: .aliasOf(ModelAPI.check.description), group: .events,
        summary: "Check a definition, for clients of model managers", bodyType: "application/json",
        replyType: "application/json")
    public static let installWeights = Endpoint<RawBody, RawBody>(
        .post, "/weights/install", access: .aliasOf(WeightsAPI.install.description), group: .events,
        summary: "Install a model, for clients of model managers", bodyType: "application/json",
        replyType: "application/json", statuses: [200, 202])
    public static let searchHub = Endpoint<NoBody, RawBody>(
        .get, "/huggingface/search", access: .aliasOf(HubAPI.search.description), group: .events,
        summary: "Search models on a hub, for clients of model managers", query: ["q", "limit", "endpoint"],
        replyType: "application/json")
    public static let jobs = Endpoint<NoBody, RawBody>(
        .get, "/jobs", access: .aliasOf(JobAPI.list.description), group: .events,
        summary: "List jobs and installations, for clients of model managers",
        query: ["name", "state", "status", "type", "modelId", "limit"], replyType: "application/json",
        id: "getManagerJobs")
    public static let job = Endpoint<NoBody, RawBody>(
        .get, "/jobs/{name}", access: .aliasOf(JobAPI.get.description), group: .events,
        summary: "Show a job or an installation, for clients of model managers", replyType: "application/json",
        id: "getManagerJob")
    public static let cancelJob = Endpoint<NoBody, RawBody>(
        .post, "/jobs/{name}/cancel", access: .aliasOf(JobAPI.cancel.description), group: .events,
        summary: "End a job or an installation, for clients of model managers", replyType: "application/json",
        id: "cancelManagerJob")
    public static let retryJob = Endpoint<JobParameters, RawBody>(
        .post, "/jobs/{name}/retry", access: .aliasOf(JobAPI.retry.description), group: .events,
        summary: "Begin one again, for clients of model managers", isBodyOptional: true, replyType: "application/json",
        statuses: [201, 202], id: "retryManagerJob")
    public static let events = Endpoint<NoBody, RawBody>(
        .get, "/events", access: .aliasOf(EventAPI.stream.description), group: .events,
        summary: "Follow changes, for clients of model managers", query: ["after", "kind", "namespace"],
        replyType: "text/event-stream", id: "getManagerEvents")
    public static let systemInfo = Endpoint<NoBody, StatusView>(
        .get, "/system/info", access: .aliasOf(SystemAPI.status.description), group: .events,
        summary: "Show how a node is, for clients of model managers")
}
