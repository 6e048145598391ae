// SPDX-License-Identifier: Apache-2.0

/// RFC 9457 `application/problem+json`.
public struct Problem: Error, Hashable, Codable, Sendable, CustomStringConvertible, Advising {
    public enum Code: String, Codable, Sendable, CaseIterable {
        /// Malformed JSON, parameter or header.
        case badRequest = "bad_request"
        case invalidName = "invalid_name"
        case invalidSpec = "invalid_spec"
        case notFound = "not_found"
        case methodNotAllowed = "method_not_allowed"
        /// With the current state, or with a quota.
        case conflict
        /// Only events from `oldest_index` to `current_index` are kept.
        case compacted
        /// A failed condition or an outdated plan.
        case preconditionFailed = "precondition_failed"
        /// Another app has published the port.
        case portConflict = "port_conflict"
        case volumeInUse = "volume_in_use"
        case imageInUse = "image_in_use"
        /// Neither the registry nor a reachable node has it.
        case imageNotFound = "image_not_found"
        /// Corrupt, or for another platform.
        case imageInvalid = "image_invalid"
        /// The status is 422 if the host name does not resolve.
        case registryUnreachable = "registry_unreachable"
        case registryDenied = "registry_denied"
        /// The identity provider gave no valid response.
        case providerUnreachable = "provider_unreachable"
        case payloadTooLarge = "payload_too_large"
        case unauthenticated
        case forbidden
        /// Too many concurrent requests; retry later.
        case busy
        case noLeader = "no_leader"
        case noSpace = "no_space"
        /// The request may still take effect.
        case timeout
        /// containerd is not responding.
        case runtimeUnavailable = "runtime_unavailable"
        /// A bug; report it with `request_id`.
        case `internal` = "internal"

        /// The HTTP status this code is sent with.
        public var status: Int {
            switch self {
            case .badRequest, .invalidName: 400
            case .invalidSpec, .imageInvalid, .imageNotFound, .registryDenied: 422
            case .unauthenticated: 401
            case .forbidden: 403
            case .notFound: 404
            case .methodNotAllowed: 405
            case .conflict, .portConflict, .volumeInUse, .imageInUse: 409
            case .compacted: 410
            case .preconditionFailed: 412
            case .payloadTooLarge: 413
            case .busy: 429
            case .internal: 500
            case .registryUnreachable, .providerUnreachable: 502
            case .noLeader, .runtimeUnavailable: 503
            case .timeout: 504
            case .noSpace: 507
            }
        }
    }

    public var status: Int
    public var code: Code
    public var title: String
    public var detail: String
    public var hint: String?
    /// The commands in `hint`, as data.
    public var actions: [FixAction]?
    public var requestId: String?
    /// Of `compacted`: the oldest index after which events are kept, and the applied index of the node that answers.
    public var oldestIndex: UInt64?
    public var currentIndex: UInt64?
    /// Of `registry_denied`: the registry that would have to be logged in to.
    public var registry: String?
    /// Narrows down `code`, where a program needs to tell two problems apart.
    public var cause: Cause?
    /// The object that is missing or in conflict.
    public var subject: Subject?
    /// Of a conflict: the object that already has the subject. It is hidden from callers of other namespaces.
    public var owner: Subject?
    /// The fields of the request that are at fault.
    public var fields: [Field]?

    public init(_ code: Code, _ detail: String, hint: String? = nil) {
        self.code = code
        self.detail = detail
        self.hint = hint
        status = code.status
        title = code.rawValue.split(separator: "_").joined(separator: " ")
    }

    public init(_ code: Code, _ detail: String, advice: Hint?) {
        self.init(code, detail)
        self.advice = advice
    }

    public var description: String { hint.map { "\(detail)\nhint: \($0)" } ?? detail }
}
