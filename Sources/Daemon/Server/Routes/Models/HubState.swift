// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import NIOCore
internal import NIOPosix
internal import Replication

/// The state of the link to the fleet hub. It is read through the API, because the core does not import that module.
struct HubState: Decodable, Sendable {
    /// `disconnected` without a hub; otherwise `connecting`, `connected` or `error`.
    var state: String = "disconnected"
    var url: String?
    var lastContactAt: Timestamp?
    var latencyMilliseconds: Double?
    var error: String?

    var isConfigured: Bool { state != "disconnected" }
    var isConnected: Bool { state == "connected" }

    static func read(_ api: LocalAPI) async -> HubState {
        let reply: LocalReply = await api.call(
            LocalCall("GET", "/v1/fleet?consistency=local"), as: Caller(kind: .socket, name: "root", role: .admin))
        do { return try reply.json(HubState.self) } catch { return HubState(error: failureText(error)) }
    }

    /// For probes, which need no token and often wait only a second. All callers share one request to the leader.
    /// - Returns: nil without a hub, and if the leader is slow to answer.
    static func forProbe(_ api: LocalAPI, _ shared: SharedAnswers<Int, HubState>) async -> String? {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let hub: HubState? = try? await withDeadline(.now() + .milliseconds(250), drain: .zero, on: loop) {
            try await shared.answer(to: 0) { await read(api) }
        }
        return hub?.isConfigured == true ? hub?.state : nil
    }

    /// Only admins may read the hub's address, and an error may contain it.
    func view(for caller: Caller) -> MonitorHealthView.ControlPlane {
        let isAdmin: Bool = caller.role == .admin
        let summary: String = "the link to the hub has a problem; an admin can run `hivemind fleet status`"
        return MonitorHealthView.ControlPlane(
            configured: isConfigured, connected: isConnected, url: isAdmin ? url : nil, lastContact: lastContactAt,
            latencyMs: latencyMilliseconds, error: error.map { isAdmin ? $0 : summary })
    }
}
