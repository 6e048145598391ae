// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The version of `hops`. A test compares it with the version of `hivemind`.
public let hopsVersion = "0.6.0"

/// An error with a code for programs, a message that says what failed, and a hint that says what to do next.
public struct HopsError: Error, Codable, Hashable, Sendable, CustomStringConvertible {
    public enum Code: String, Codable, CaseIterable, Sendable {
        case failed, invalid, unreachable, unauthenticated, denied, notFound, conflict, timedOut, diskFull
    }

    public var code: Code
    public var message: String
    public var hint: String?

    public init(_ code: Code, _ message: String, hint: String? = nil) {
        self.code = code
        self.message = message
        self.hint = hint
    }

    public init(wrapping error: any Error) { self = error as? HopsError ?? HopsError(.failed, "\(error)") }

    /// A hint that suggests the nearest name, or else lists the first names.
    public static func hint(for name: String, among names: [String]) -> String? {
        if name.utf8.count < 200, let nearest = Suggestion.nearest(to: name, among: names) {
            return "did you mean `\(nearest)`?"
        }
        guard !names.isEmpty else { return nil }
        return "choose one of: " + names.prefix(20).joined(separator: ", ") + (names.count > 20 ? ", ..." : "")
    }

    /// Whether the other side gave no answer, so that another attempt may succeed.
    public var isTransient: Bool { code == .unreachable || code == .timedOut }

    /// The same codes as those of `hivemind`.
    public var exitCode: Int32 {
        switch code {
        case .failed, .diskFull: 1
        case .invalid: 2
        case .unreachable: 3
        case .unauthenticated: 4
        case .denied: 5
        case .notFound: 6
        case .conflict: 7
        case .timedOut: 10
        }
    }

    public var httpStatus: Int {
        switch code {
        case .invalid: 400
        case .unauthenticated: 401
        case .denied: 403
        case .notFound: 404
        case .conflict: 409
        case .failed: 500
        case .unreachable: 503
        case .timedOut: 504
        case .diskFull: 507
        }
    }

    public var description: String { hint.map { "\(message)\nhint: \($0)" } ?? message }
}
