// SPDX-License-Identifier: Apache-2.0
package import Backend
package import BaseText
internal import DaemonSupport
package import FleetProtocol
package import HTTPAPI
internal import Model
package import Telemetry

/// A command of the fleet protocol from a client of this node. It gets no record, because nothing delivers it twice.
package enum DirectCommand {
    /// Returns when the command has ended, after 5 minutes at most.
    package static func run(
        type: String, payload: JSONValue?, backend: NodeBackend, history: MetricHistory, api: LocalAPI,
        as caller: Caller
    )
        async -> CommandResult
    {
        let work = CommandWork(
            api: api, caller: caller,
            status: StatusReader(backend: backend, history: history, namespace: caller.namespace),
            dataDirectory: backend.membership.dataDirectory)
        let json: JSONValue = ["id": "direct", "type": .text(type), "payload": payload ?? .null]
        guard let offer = Offer(json, namespace: caller.namespace ?? ObjectKey.defaultNamespace, hubNow: Clock.now())
        else { return .failure("invalid command") }
        if let fault = offer.fault { return .failure(fault) }
        let deadline: Int64 = Clock.monotonic() + offer.timeLimitMilliseconds(hubNow: Clock.now())
        var result: CommandResult
        do {
            result = try await offer.lane == nil ? work.read(offer) : work.change(offer, key: nil, until: deadline)
        } catch { result = .failure(Problem.from(error, logger: backend.log)) }
        result.timestamp = Clock.now()
        return result
    }
}
