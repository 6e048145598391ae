// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import HTTPAPI
internal import Model
internal import Store

extension NodeBackend {
    /// What a Compose file would become; changes nothing.
    /// - Returns: a `ComposeCheckView` in JSON.
    package func checkCompose(_ request: ComposeCheckRequest, namespace: String, for caller: Caller) async throws
        -> [UInt8]
    {
        let volumes = Set(try await state.read { try $0.volumes(namespace: namespace) }.map(\.key.name))
        return try await callerInput.check(request, volumes: volumes, for: caller.share)
    }

    package func checkModel(_ request: ServedModelCheckRequest, for caller: Caller) async throws -> ServedModelReport {
        try await callerInput.check(request, for: caller.share)
    }
}
