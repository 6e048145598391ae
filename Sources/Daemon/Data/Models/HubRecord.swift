// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import FoundationEssentials
package import Model
package import Secrets
package import Store

/// The names of the feature records about the default model hub.
package enum HubRecord {
    package static let kind: String = "hub"
    package static let settings: String = "settings"
    package static let top: String = "top"
}

/// The default hub. The record's sealed part is the token.
package struct HubSettings: Hashable, Codable, Sendable {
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
        endpoint = try HubAddress(request.endpoint ?? HubAddress.standard).description
        let text: String = request.syncInterval ?? "24h"
        guard text != "off" else { return }
        guard let milliseconds = try? DurationText.milliseconds(text), milliseconds >= Self.syncMillisecondsMin else {
            throw Problem(
                .badRequest, "invalid sync interval \(Validation.shown(text))",
                hint: "use a duration of at least 1m, such as 6h, or `off`")
        }
        syncMilliseconds = milliseconds
    }
}

/// The most downloaded models of a hub. They are replicated, so that every node can list and search them.
package struct HubTopModels: Hashable, Codable, Sendable {
    package static let tasks: [String] = ["text-generation", "sentence-similarity", "text-ranking"]
    package static let countMaxPerTask: Int = 50

    package var endpoint: String
    package var models: [HubModelSummary]

    package init(endpoint: String, models: [HubModelSummary]) {
        self.endpoint = endpoint
        self.models = models
    }
}

extension FeatureRecord {
    package func decoded<Value: Decodable>(_ type: Value.Type) throws -> Value {
        try JSON.decode(type, from: Data(value.utf8))
    }
}

extension ChangeRecords.Item {
    package static func put(
        _ kind: String, _ name: String, encoding value: some Encodable, sealed: String? = nil,
        if condition: Precondition = .none
    ) throws -> ChangeRecords.Item {
        .put(kind, name, value: String(decoding: try JSON.encode(value), as: UTF8.self), sealed: sealed, if: condition)
    }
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
