// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import Store

enum ProfileCall: NodeCall {
    typealias Answer = SampledStacks

    case recordProfile(ProfileRequest)
}

/// The route for profiles, and the call that passes a request on to another node.
package enum ProfileRoutes {
    package static func register(_ backend: NodeBackend) {
        let name: String = backend.identity.name
        backend.calls.register(ProfileCall.self) { call, _ in
            switch call {
            case .recordProfile(let request): try await ProfileRecorder.record(request, node: name)
            }
        }
    }

    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            // Image work has the only deadline that is longer than a profile.
            Route(ProfileAPI.record, isImageWork: true) { request in
                let wanted: ProfileRequest = try request.optionalJSON(for: ProfileAPI.record) ?? ProfileRequest()
                return try .json(try await profile(of: request.name, wanted, backend))
            }
        ]
    }

    private static func profile(of name: String, _ request: ProfileRequest, _ backend: NodeBackend) async throws
        -> ProfileView
    {
        let seconds: Int = try request.checkedSeconds()
        let nodes: [NodeRow] = try await backend.nodeRows()
        guard let node = nodes.first(where: { $0.name == name || $0.id.raw == name }) else {
            throw Problem(
                .notFound, "no node \(Validation.shown(name))", hint: "run `hivemind node ls` to list the nodes")
        }
        let stacks: SampledStacks = try await record(request, seconds: seconds, on: node, backend)
        return await Thread.value { stacks.view(request.type, node: node.name, seconds: seconds) }
    }

    private static func record(_ request: ProfileRequest, seconds: Int, on node: NodeRow, _ backend: NodeBackend)
        async throws -> SampledStacks
    {
        if node.id == backend.identity.id { return try await ProfileRecorder.record(request, node: node.name) }
        do {
            return try await backend.calls.ask(
                ProfileCall.recordProfile(request), of: node,
                deadline: .seconds(seconds + ProfileRequest.processingSecondsMax), isLong: true)
        } catch let error as PeerError {
            throw Problem(
                .busy, "cannot get a profile from node `\(node.name)`: \(failureText(error))",
                hint: "run `hivemind node ls` to check the node")
        }
    }
}
