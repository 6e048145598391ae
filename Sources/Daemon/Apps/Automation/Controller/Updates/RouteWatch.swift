// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Model
internal import Orchestrator
internal import Store

/// Finds routes that answer worse during an automatic update than before it.
///
/// It asks the containers, because the proxy answers logins and redirects itself, and a quiet site has no requests to count.
struct RouteWatch: Sendable {
    /// From worst to best. `UpdateRecord` stores the numbers.
    enum Answer: Int, Sendable {
        case unreachable
        /// A server error, or no HTTP/1.1 response. A server for gRPC or the PROXY protocol gets no better rank.
        case failing
        /// A client error, such as the 404 or 403 of an image whose files have moved.
        case rejecting
        case working

        /// A request for a login or for patience comes from an app that works.
        init(status: Int) {
            switch status {
            case ..<400, 401, 429: self = .working
            case ..<500: self = .rejecting
            default: self = .failing
            }
        }
    }

    struct Probe: Sendable {
        var route: WebAddress
        var service: String
        var port: UInt16
        var request: HTTPRequest
    }

    /// An app may open its port late, or answer 503 while it warms up. This is below `updateWatchMilliseconds`.
    private static let patienceMilliseconds: Int64 = 20_000
    private static let probesMax: Int = 32
    private static let client: HTTPClient = HTTPClient(transfersMax: probesMax)

    private var failingSince: [String: Timestamp] = [:]

    /// Pure.
    /// - Returns: a key whose answers have been worse than before for too long.
    mutating func failure(in answers: [String: Int], before: [String: Int], now: Timestamp) -> String? {
        let worse: [String] = answers.filter { $0.value < before[$0.key] ?? 0 }.keys.sorted()
        failingSince = Dictionary(uniqueKeysWithValues: worse.map { ($0, failingSince[$0] ?? now) })
        return worse.first { now - (failingSince[$0] ?? now) >= Self.patienceMilliseconds }
    }

    static func reason(for probe: Probe, answer: Int?) -> Reason {
        let fault: String = answer == Answer.unreachable.rawValue ? "accepts no connections" : "fails its requests"
        return Reason(
            .networkFailed,
            "route `\(probe.route)` stopped working: service `\(probe.service)` \(fault) on port \(probe.port)",
            hint: "check the new image's port and logs; if it only starts slowly, give the service a health check")
    }

    static func answers(to probes: [String: Probe]) async -> [String: Int] {
        await withTaskGroup(of: (String, Answer).self) { group in
            for (key, probe) in probes {
                group.addTask { (key, await answer(to: probe.request)) }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1.rawValue }
        }
    }

    private static func answer(to request: HTTPRequest) async -> Answer {
        do throws(HTTPError) {
            return Answer(status: try await client.stream(request).status)
        } catch {
            return error.code == .couldNotConnect ? .unreachable : .failing
        }
    }

    /// One for each service, port and path, sent to the newest ready task.
    static func probes(of app: ObjectKey, in view: StateView) throws -> [String: Probe] {
        let services: [ServiceRow] = try view.services(of: app)
        let ready: [TaskRow] = try view.tasks(app: app).filter { $0.goal == .run && $0.status.ready }
        var probes: [String: Probe] = [:]
        for row in try view.webRoutes(namespace: app.namespace) where row.spec.redirect == nil {
            for goal in row.spec.goals where goal.app == app.name && probes.count < probesMax {
                guard let service = WebPlan.service(named: goal.service, of: goal.app, services),
                    let task = ready.last(where: { $0.service == service.spec.options?.networkOf ?? service.name })
                else { continue }
                let node: NodeRow? = try task.spec.options?.network == .host ? view.node(task.node) : nil
                let port: UInt16 = WebPlan.port(goal.port, service) ?? 80
                let path: String = row.spec.stripPath == true ? "/" : row.address.path
                let host: String = row.address.domain.replacing("*", with: "any")
                let request: HTTPRequest = HTTPRequest(
                    url: "http://\(node?.address ?? task.address.description):\(port)\(path)",
                    headers: ["Host": host, "X-Forwarded-Proto": "https", "Connection": "close"],
                    limits: HTTPLimits(total: .seconds(3)), followsRedirects: false)
                let key: String = "\(service.name):\(port)\(path)"
                probes[key] =
                    probes[key] ?? Probe(route: row.address, service: service.name, port: port, request: request)
            }
        }
        return probes
    }
}

extension AppPicture {
    /// While a service starts, the errors of those that call it say nothing about the update.
    var hasAllServicesUp: Bool {
        services.allSatisfy { service in
            service.removed || service.replicas == 0
                || tasks.contains { $0.service == service.name && $0.goal == .run && ($0.status.ready || $0.isOver) }
        }
    }
}
