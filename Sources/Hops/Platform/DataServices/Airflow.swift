// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
public import HopsModel

/// The REST API of Airflow: `/api/v2` in Airflow 3, and `/api/v1` in Airflow 2.
public final class Airflow {
    private var http: ServiceHTTP
    private var isVersion3 = true

    /// Finds out the version, and logs in.
    public init(_ address: ServiceAddress) throws {
        http = try ServiceHTTP(address)
        let response = try send("GET", "/dags", query: [("limit", "1")])
        isVersion3 = response.status != 404
        // A user may have access to single DAGs, but not to the list.
        if isVersion3, response.status != 403 { _ = try http.json(of: response) }
    }

    public func dags() throws -> [DAG] {
        try all("dags", at: "/dags", orderBy: "dag_id", DAG.init) { $0.id }.sorted { $0.id < $1.id }
    }

    public func dag(_ id: String) throws -> DAG {
        let response = try send("GET", path(id))
        if response.status == 404, !ServiceHTTP.isHTML(response.body) {
            throw HopsError(
                .notFound, "\(http.address.subject) has no DAG `\(id)`", hint: "list DAGs with `hops airflow dags`")
        }
        return try item(response, DAG.init)
    }

    public func unpause(_ id: String) throws {
        let body: Value = ["is_paused": .bool(false)]
        _ = try item(send("PATCH", path(id), query: [("update_mask", "is_paused")], body: body), DAG.init)
    }

    public func trigger(_ id: String, runID: String?, conf: Value) throws -> DAGRun {
        let required: Value = ["conf": conf]
        let body = required.setting("dag_run_id", to: runID.map(Value.text))
            .setting("logical_date", to: isVersion3 ? .null : nil)
        do {
            return try item(send("POST", path(id) + "/dagRuns", body: body), DAGRun.init)
        } catch var error as HopsError {
            if error.isTransient {
                error.hint = "the run may exist; check `hops airflow status` before you try again"
            } else if error.code == .conflict, let runID {
                error = HopsError(.conflict, "DAG `\(id)` already has a run `\(runID)`", hint: "use another --run-id")
            }
            throw error
        }
    }

    /// The newest runs, newest first.
    public func runs(of id: String, limit: Int) throws -> [DAGRun] {
        try all("dag_runs", at: path(id) + "/dagRuns", orderBy: "-id", limit: limit, DAGRun.init) { $0.id }
    }

    public func run(_ run: String, of id: String) throws -> DAGRun {
        try item(send("GET", path(id, run: run)), DAGRun.init)
    }

    public func tasks(of id: String, run: String) throws -> [DAGTask] {
        let location = try path(id, run: run) + "/taskInstances"
        return try all("task_instances", at: location, orderBy: isVersion3 ? "id" : nil, DAGTask.init) { $0.name }
            .sorted { ($0.id, $0.mapIndex ?? -1) < ($1.id, $1.mapIndex ?? -1) }
    }

    private func path(_ id: String, run: String? = nil) throws -> String {
        try requireName(id, of: "DAG")
        if let run { try requireName(run, of: "run") }
        return "/dags/" + ServiceHTTP.segment(id) + (run.map { "/dagRuns/" + ServiceHTTP.segment($0) } ?? "")
    }

    private func item<Item>(_ response: HTTPResponse, _ parse: (Value) -> Item?) throws -> Item {
        guard let item = parse(try http.json(of: response)) else { throw http.unexpected() }
        return item
    }

    /// The server may send smaller pages than requested. An item appears twice if the list grows meanwhile.
    private func all<Item>(
        _ key: String, at path: String, orderBy: String?, limit: Int = .max, _ parse: (Value) -> Item?,
        id: (Item) -> String
    ) throws -> [Item] {
        var (items, seen) = ([Item](), Set<String>())
        try http.paging(from: 0) { offset in
            let query = [("limit", "\(min(limit, 100))"), ("offset", "\(offset)"), ("order_by", orderBy)]
            let reply = try http.json(of: send("GET", path, query: query))
            guard let values = reply[key]?.list, let total = reply["total_entries"]?.integer,
                case let page = values.compactMap(parse), page.count == values.count
            else { throw http.unexpected() }
            let new = page.filter { seen.insert(id($0)).inserted }
            guard page.isEmpty || !new.isEmpty else { throw http.unexpected("the same page twice") }
            items += new
            guard items.count < limit, offset + page.count < total else { return nil }
            guard !page.isEmpty else { throw http.unexpected("an empty page before the end of the list") }
            return offset + page.count
        }
        return Array(items.prefix(limit))
    }

    /// Gets a token when the server wants one, which happens again after a token has expired.
    private func send(
        _ method: String, _ path: String, query: ServiceHTTP.Query = [], body: Value? = nil
    ) throws -> HTTPResponse {
        let path = (isVersion3 ? "/api/v2" : "/api/v1") + path
        let response = try http.send(method, path, query: query, body: body)
        guard isVersion3, [401, 403].contains(response.status), http.address.token == nil, try logIn() else {
            return response
        }
        return try http.send(method, path, query: query, body: body)
    }

    /// - Returns: false if the server issues no tokens, or none without credentials.
    private func logIn() throws -> Bool {
        let address = http.address
        let login: Value? = address.user.map { ["username": .text($0), "password": .text(address.password ?? "")] }
        // An Airflow whose authentication is switched off still wants a token, and gives it to a GET.
        var request = try http.request(login == nil ? "GET" : "POST", "/auth/token", body: login)
        request.headers["Authorization"] = nil
        let response = try http.send(request)
        if login == nil ? !response.isSuccess : [404, 405].contains(response.status) { return false }
        if login == nil, ServiceHTTP.isHTML(response.body) { return false }
        http.headers["Authorization"] = "Bearer " + (try item(response) { $0["access_token"]?.text })
        return true
    }
}

/// The health endpoint answers with status 200 even if a component is down.
public let probeAirflow: ServiceProbe = { address in
    let http = try ServiceHTTP(address)
    var response = try http.send("GET", "/api/v2/monitor/health")
    if response.status == 404 { response = try http.send("GET", "/api/v1/health") }
    let health = try http.json(of: response)
    for part in ["metadatabase", "scheduler"] where health[part]?["status"]?.text == "unhealthy" {
        throw HopsError(.failed, "\(address.subject) reports that its \(part) is unhealthy")
    }
    return nil
}
