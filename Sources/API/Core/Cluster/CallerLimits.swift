// SPDX-License-Identifier: Apache-2.0
public import Model

/// An upper bound on permissions. A client sends it in a header to do another caller's work, such as a Helm hook, without lending
/// that work its own permissions.
public struct CallerLimits: Hashable, Codable, Sendable {
    public static let header: String = "Hivemind-Limits"

    public var role: APIRole
    /// Nil for all.
    public var namespace: String?
    public var without: [APIRight]

    public init(role: APIRole, namespace: String? = nil, without: [APIRight] = []) {
        (self.role, self.namespace, self.without) = (role, namespace, without)
    }

    /// Whether everything that `other` allows is allowed here too.
    public func covers(_ other: CallerLimits) -> Bool {
        role >= other.role && (namespace == nil || namespace == other.namespace)
            && without.allSatisfy(other.without.contains)
    }

    /// The value of the header, such as `role=operator; namespace=shop; without=exec`.
    public var text: String {
        let parts: [String?] =
            ["role=\(role.rawValue)", namespace.map { "namespace=\($0)" }] + without.map { "without=\($0.rawValue)" }
        return parts.compactMap(\.self).joined(separator: "; ")
    }

    /// - Throws: `badRequest` for any part that it does not know, because ignoring one would allow too much.
    public init(parsing text: String) throws(Problem) {
        self.init(role: .admin)
        for part in text.split(separator: ";", omittingEmptySubsequences: false) {
            let pair: [String] = part.drop { $0 == " " }.split(separator: "=").map { String($0) }
            let (name, value): (String, String) = pair.count == 2 ? (pair[0], pair[1]) : ("", "")
            if name == "role", let given = APIRole(rawValue: value) {
                role = min(role, given)
            } else if name == "namespace", namespace == nil {
                try Validation.name(value, kind: "namespace")
                namespace = value
            } else if name == "without", let right = APIRight(rawValue: value) {
                if !without.contains(right) { without.append(right) }
            } else {
                throw Problem(
                    .badRequest, "invalid header \(Self.header): \(Validation.shown(text))",
                    hint: "use a value such as `role=operator; namespace=shop; without=exec`")
            }
        }
    }
}
