// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Logs
internal import Model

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

    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(RouteAPI.list, reads: .local) { request in
                let list = try await backend.webRoutes(namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            // The name is the address, with its slashes.
            Route(RouteAPI.get, reads: .linearizable) { request in
                let index = await backend.appliedIndex()
                let route = try await backend.webRoute(
                    try WebAddress(request.name), namespace: try request.routeNamespace())
                return try .json(route, index: index, version: route.version)
            },
            Route(RouteAPI.put, isImageWork: true, dryRun: .supported) { request in
                let address = try Problem.at("name", WebAddress(request.name))
                let spec = try request.json(for: RouteAPI.put)
                if spec.users != nil || spec.certificate != nil { try request.permit(.read, .secret) }
                try spec.validate()
                let written = try await backend.putWebRoute(
                    address, namespace: try request.routeNamespace(), spec)
                return try .json(
                    written.value, written.created ? .created : .ok, index: written.index,
                    version: written.value.version)
            },
            Route(RouteAPI.delete, dryRun: .supported) { request in
                APIReply(
                    .noContent,
                    index: try await backend.removeWebRoute(
                        try WebAddress(request.name), namespace: try request.routeNamespace()))
            },
            Route(RouteAPI.check, endsByItself: true, reads: .local) { request in
                let slot: FairSlots.Slot? = try await checkSlot(for: request.caller)
                defer { slot?.release() }
                return try .json(
                    try await backend.checkWebRoute(
                        try WebAddress(request.name), namespace: try request.routeNamespace()), index: nil)
            },
            Route(RouteAPI.checkDomain, reads: .local) { request in
                let slot: FairSlots.Slot? = try await checkSlot(for: request.caller)
                defer { slot?.release() }
                return try .json(try await backend.checkDomain(try WebAddress(request.name)), index: nil)
            },
            Route(RouteAPI.logs, reads: .local) { request in
                var selection = try request.logSelection()
                guard selection.targets.isEmpty, !selection.isPrevious else {
                    throw Problem(
                        .badRequest, "request logs can be selected only by route", hint: "?route=shop.example.com")
                }
                selection.requests = LogSelection.Requests(
                    address: try request.query["route"].map { text throws(Problem) in try WebAddress(text) })
                var reply = APIReply(.ok, index: await backend.appliedIndex())
                reply.body = .stream(
                    LogStream(lines: try await backend.logs(selection), follow: selection.follow))
                return reply
            },
            Route(RouteAPI.getFronts, reads: .local) { _ in
                try .json(try await backend.webFronts(), index: await backend.appliedIndex())
            },
            Route(RouteAPI.putFronts, dryRun: .supported) { request in
                let fronts = try request.json(for: RouteAPI.putFronts)
                try fronts.validate()
                let index = try await backend.setWebFronts(fronts)
                return try .json(try await backend.webFronts(), index: index)
            },
            Route(RouteAPI.deleteFronts, dryRun: .supported) { _ in
                APIReply(.noContent, index: try await backend.setWebFronts(nil))
            },
            Route(RouteAPI.getAuthority, reads: .local) { _ in
                try .json(try await backend.webAuthority(), index: await backend.appliedIndex())
            },
            Route(RouteAPI.putAuthority, dryRun: .supported) { request in
                let settings = try request.json(for: RouteAPI.putAuthority)
                try settings.validate()
                let index = try await backend.setACME(settings)
                return try .json(try await backend.webAuthority(), index: index)
            },
            Route(RouteAPI.deleteAuthority, dryRun: .supported) { _ in
                APIReply(.noContent, index: try await backend.setACME(nil))
            },
        ]
    }
}

extension APIRequest {
    fileprivate func routeNamespace() throws(Problem) -> String {
        try namespaceFilter() ?? ObjectKey.defaultNamespace
    }
}
