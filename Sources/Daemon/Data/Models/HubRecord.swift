// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
package import Secrets
package import Store

/// The default hub. The record's sealed part is the token.
package struct HubSettings: Hashable, Codable, Sendable {
    package static let record: RecordType<NoKey, HubSettings> = RecordType(
        "hub", namePrefix: "settings", coding: .snakeCase)
    package static let syncMillisecondsMin: Int64 = 60_000

    package var endpoint: String
    /// Nil if the periodic sync is off.
    package var syncMilliseconds: Int64?

    /// - Throws: `badRequest`.
    package init(_ request: HubSettingsRequest) throws(Problem) {
        // An empty or misspelled request must not start a sync with Hugging Face.
        guard request != HubSettingsRequest() else {
            throw Problem(
                .badRequest, "the request has no hub setting", hint: "specify `endpoint`, `token` or `sync_interval`")
        }
        endpoint = try Problem.at("endpoint", HubAddress(request.endpoint ?? HubAddress.standard)).description
        let text: String = request.syncInterval ?? "24h"
        guard text != "off" else { return }
        guard let milliseconds = try? DurationText.milliseconds(text), milliseconds >= Self.syncMillisecondsMin else {
            throw Problem(
                .badRequest, "invalid sync interval \(Validation.shown(text))",
                hint: "use a duration of at least 1m, such as 6h, or `off`"
            ).at("sync_interval")
        }
        syncMilliseconds = milliseconds
    }
}

/// The most downloaded models of a hub. They are replicated, so that every node can list and search them.
package struct HubTopModels: Hashable, Codable, Sendable {
    package static let record: RecordType<NoKey, HubTopModels> = RecordType(
        HubSettings.record.kind, namePrefix: "top", coding: .snakeCase)
    package static let tasks: [String] = ["text-generation", "sentence-similarity", "text-ranking"]
    package static let countMaxPerTask: Int = 50

    package var endpoint: String
    package var models: [HubModelSummary]
}

extension ClusterSeal {
    /// Decrypts the token of the hub settings.
    package func hubToken(_ sealed: String) async throws -> Secret {
        do {
            let bytes: SecretBytes = try await open(ModelCall.weights(.storedToken), result: { $0.secret }) {
                try WeightsResponder.open(sealed, files)
            }
            return Secret(String(decoding: bytes.bytes, as: UTF8.self))
        } catch let fault as Fault {
            throw Problem(
                .busy, "cannot decrypt the stored hub token: no node with the cluster key responds\(fault.text)",
                hint: "start the voters that are down, or set HF_TOKEN")
        }
    }
}
