// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A build context in a git repository that needs no SSH key: `URL#REF:FOLDER`.
package struct GitContext: Hashable, Sendable {
    package let url: String
    package let reference: String
    package let folder: String

    package init?(_ context: String) {
        let parts: [String] = context.splitBytes(at: "#", maxSplits: 1, omittingEmpty: false)
        guard let address = parts.first else { return nil }
        let isShort: Bool = address.hasBytePrefix("github.com/")
        let isWeb: Bool = ["http://", "https://"].contains { address.hasBytePrefix($0) }
        guard isShort || address.hasBytePrefix("git://") || isWeb && address.hasByteSuffix(".git") else { return nil }
        let place: [String] = (parts.dropFirst().first ?? "").splitBytes(at: ":", maxSplits: 1, omittingEmpty: false)
        url = isShort ? "https://\(address)" : address
        reference = place.first.flatMap { $0.isEmpty ? nil : $0 } ?? "HEAD"
        folder = place.dropFirst().first ?? ""
    }
}
