// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Model
internal import Replication
internal import Secrets
package import Store

package typealias StoredHub = StoredRecord<NoKey, HubSettings>

/// The default model hub and its token.
extension ModelHubs {
    private static let hubTokenBytesMax: Int = 4096

    /// Nil if no admin has configured a hub.
    package func storedHub() async throws -> StoredHub? {
        try await backend.state.read { try $0.get(HubSettings.record) }
    }

    package func hubSettings() async throws -> HubSettingsView {
        let stored: StoredHub? = try await storedHub()
        return HubSettingsView(
            isConfigured: stored != nil, endpoint: stored?.value.endpoint ?? HubAddress.standard,
            hasToken: stored?.sealed != nil,
            syncInterval: stored?.value.syncMilliseconds.map { DurationText.text(milliseconds: $0) } ?? "off")
    }

    package func putHubSettings(_ request: HubSettingsRequest) async throws -> Written<HubSettingsView> {
        let settings: HubSettings = try HubSettings(request)
        try await backend.catchUp()
        let stored: StoredHub? = try await storedHub()
        let isSameHub: Bool = stored?.value.endpoint == settings.endpoint
        var sealed: String? = isSameHub ? stored?.sealed : nil
        if let token = request.token {
            sealed = token.text.isEmpty ? nil : try await sealHubToken(token, for: settings)
        }
        var items: [ChangeRecords.Item] = [
            try HubSettings.record.put(NoKey(), settings, sealed: sealed, over: stored)
        ]
        // The list may be of another hub, or hold models that only the previous token could see.
        if !isSameHub || sealed != stored?.sealed { items.append(HubTopModels.record.delete(NoKey())) }
        let index: UInt64 = try await backend.write(.records(items)).index
        return Written(value: try await hubSettings(), created: stored == nil, index: index)
    }

    private func sealHubToken(_ token: Secret, for settings: HubSettings) async throws -> String {
        guard token.text.utf8.count <= Self.hubTokenBytesMax, token.text.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) else {
            throw Problem(
                .badRequest, "the hub token is too long, or has spaces or characters that are not ASCII",
                hint: "copy the token again from the hub"
            ).at("token")
        }
        guard try HubAddress(settings.endpoint).takesToken else {
            throw Problem(
                .badRequest, "cannot store a token for \(settings.endpoint): tokens are sent only over https",
                hint: "use an https URL, or omit the token"
            ).at("token")
        }
        return try await backend.seal.seal(token)
    }

    package func deleteHubSettings() async throws -> UInt64 {
        let items: [ChangeRecords.Item] = [HubSettings.record.delete(NoKey()), HubTopModels.record.delete(NoKey())]
        return try await backend.write(.records(items)).index
    }
}
