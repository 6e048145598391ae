// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Where a registry wants the bytes of an upload, from its `Location`. Pure.
struct UploadPlace: Hashable, Sendable {
    var url: String
    /// Of the registry itself: nobody else gets to see its login.
    var isOwnHost: Bool

    init(url: String, isOwnHost: Bool) {
        self.url = url
        self.isOwnHost = isOwnHost
    }

    /// - Parameters:
    ///   - location: as whoever was asked wrote it, with or without a host.
    ///   - base: how the registry is reached, `https://host:port`.
    ///   - asked: who wrote it, where that is another host: what it calls its own is not the registry's.
    /// - Returns: nil for what is no place.
    init?(_ location: String, base: String, asked: String? = nil) {
        guard !location.isEmpty, location.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) else { return nil }
        guard let scheme = ["https://", "http://"].first(where: { location.lowercased().hasPrefix($0) }) else {
            if location.hasPrefix("//") { return nil }
            url = (asked ?? base) + (location.hasPrefix("/") ? "" : "/") + location
            isOwnHost = asked == nil
            return
        }
        let rest = location.dropFirst(scheme.count)
        let host = rest.prefix { $0 != "/" && $0 != "?" }
        guard !host.isEmpty, !host.contains("@") else { return nil }
        isOwnHost = host.lowercased() == base.drop { $0 != "/" }.dropFirst(2).lowercased()
        // Behind a proxy that ends TLS some registries do not know how they are reached.
        url = isOwnHost ? base + rest.dropFirst(host.count) : location
    }

    /// Where the upload is finished.
    func finished(_ digest: String) -> String {
        "\(url)\(url.contains("?") ? "&" : "?")digest=\(digest.replacingBytes(":", with: "%3A"))"
    }
}
