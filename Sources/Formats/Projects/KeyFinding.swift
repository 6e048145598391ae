// SPDX-License-Identifier: Apache-2.0
package import Compose

/// What becomes of one key of a Compose file.
package struct KeyFinding: Codable, Hashable, Sendable {
    package enum Verdict: String, Codable, Sendable {
        /// As its author meant it.
        case honoured
        /// Otherwise than written; the message says how.
        case changed
        /// It cannot be done, and nothing is deployed; the message says what can be.
        case refused
        /// It says nothing here.
        case ignored
    }

    /// Nil for what concerns the whole file.
    package var service: String?
    package var key: String
    package var verdict: Verdict
    package var message: String
    package var file: String
    /// From 1.
    package var line: Int
    /// Selects the hint of a refusal. Not part of the JSON.
    package var remedy: Remedy?

    package enum Remedy: Sendable { case setVariable, importVolume }

    private enum CodingKeys: String, CodingKey { case service, key, verdict, message, file, line }

    package init(_ verdict: Verdict, _ service: String?, _ key: String, _ message: String, at place: Place) {
        self.service = service
        self.key = key
        self.verdict = verdict
        self.message = message
        file = place.file
        line = place.line
    }
}
