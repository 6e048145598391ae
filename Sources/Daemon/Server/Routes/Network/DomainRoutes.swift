// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Logs
internal import Model
internal import Programs
internal import Store

/// Domains and paths that lead to apps, and who makes their certificates.
package enum DomainRoutes {
    /// A check holds a thread until the DNS server responds, even after its request has ended.
    static let checks: FairSlots = FairSlots(
        of: "domain and route checks", limits: FairQueue.Limits(slots: 64, slotsPerShare: 8, waitingPerShare: 64))

    /// Admins need no slot.
    private static func checkSlot(for caller: Caller) async throws -> FairSlots.Slot? {
        guard let share: String = caller.shareName else { return nil }
        return try await checks.take(for: share, within: .seconds(15))
    }

    package static func routes(_ backend: NodeBackend, web: WebRoutes, check: RouteCheck, logs: AppLogs) -> [Route] {
        @Sendable func address(_ request: APIRequest) async throws -> WebAddress {
            try await web.address(request.name, in: request.namespace())
        }
        return [
            .list(RouteAPI.list) { try await web.webRoutes(namespace: $0.namespaceFilter()) },
            // The name is the address, with its slashes.
            .get(RouteAPI.get, version: \.version) { request in
                try await web.webRoute(address(request), namespace: request.namespace())
            },
            .put(RouteAPI.put, isImageWork: true, version: \.version) { request in
                _ = try Problem.at("name", WebAddress(request.name))
                let spec = try request.json(for: RouteAPI.put)
                if spec.users != nil || spec.certificate != nil { try request.permit(.read, .secret) }
                try spec.validate()
                let route: WebAddress = try await address(request)
                request.audit(name: route.description)
                return try await web.putWebRoute(route, namespace: request.namespace(), spec)
            },
            .delete(RouteAPI.delete) { try await web.removeWebRoute(address($0), namespace: $0.namespace()) },
            Route(RouteAPI.check, endsByItself: true, reads: .local) { request in
                let slot: FairSlots.Slot? = try await checkSlot(for: request.caller)
                defer { slot?.release() }
                return try .json(
                    try await check.checkWebRoute(
                        try await address(request), namespace: try request.namespace()))
            },
            Route(RouteAPI.checkDomain, reads: .local) { request in
                let slot: FairSlots.Slot? = try await checkSlot(for: request.caller)
                defer { slot?.release() }
                return try .json(try await check.checkDomain(try await address(request)))
            },
            .get(RouteAPI.appDomain) { request in
                let app: ObjectKey = try request.key("app")
                return AppDomainView(domain: try await backend.state.read { try $0.defaultDomain(of: app) })
            },
            Route(RouteAPI.logs, reads: .local) { request in
                var selection = try request.logSelection()
                guard selection.targets.isEmpty, !selection.isPrevious else {
                    throw Problem(
                        .badRequest, "request logs can be selected only by route", hint: "?route=shop.example.com")
                }
                var route: WebAddress?
                if let text = request.query["route"] { route = try await web.address(text, in: request.namespace()) }
                selection.requests = LogSelection.Requests(address: route)
                var reply = APIReply(.ok, index: backend.appliedIndex)
                reply.body = .stream(
                    LogStream(lines: try await logs.read(selection), follow: selection.follow))
                return reply
            },
            .get(RouteAPI.getFronts, reads: .local) { _ in try await backend.state.read { try $0.webFronts() } },
            Route(RouteAPI.putFronts, dryRun: .supported) { request in
                let fronts = try request.json(for: RouteAPI.putFronts)
                try fronts.validate()
                let index = try await backend.write(.setWebFronts(SetWebFronts(fronts: fronts))).index
                return try .json(try await backend.state.read { try $0.webFronts() }, index: index)
            },
            .delete(RouteAPI.deleteFronts) { _ in
                try await backend.write(.setWebFronts(SetWebFronts(fronts: nil))).index
            },
            .get(RouteAPI.getAuthority, reads: .local) { _ in try await web.webAuthority() },
            Route(RouteAPI.putAuthority, dryRun: .supported) { request in
                let settings = try request.json(for: RouteAPI.putAuthority)
                try settings.validate()
                let index = try await web.setACME(settings)
                return try .json(try await web.webAuthority(), index: index)
            },
            .delete(RouteAPI.deleteAuthority) { _ in try await web.setACME(nil) },
        ]
    }
}
