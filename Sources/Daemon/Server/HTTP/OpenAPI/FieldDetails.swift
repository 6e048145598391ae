// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model
internal import Store

/// The unit, choices, limits and meaning of a field, which forms need and its Swift type does not give.
enum FieldDetails {
    /// A name has the same format wherever it is used.
    private static let integerFormats: [(word: Substring, format: String)] = [
        ("bytes", "bytes"), ("milliseconds", "milliseconds"), ("seconds", "seconds"), ("millis", "millicores"),
    ]
    private static let textFormats: [String: Set<String>] = [
        "duration": [
            "ttl", "grace", "rotate", "refresh", "every", "interval", "timeout", "down_after", "sync_interval",
            "deploy_timeout", "preview_ttl", "max_database_age",
        ],
        "schedule": ["schedule", "test_schedule"],
        "password": ["recovery_code"],
    ]

    /// Fields that are decoded as plain text, so that a wrong word gets an error with a hint.
    private static let choices: [String: [String]] = [
        "APITokenRequest.role": APIRole.allCases.map(\.rawValue),
        "APITokenRequest.without": APIRight.allCases.map(\.rawValue),
        "JoinTokenRequest.role": pins, "ClusterJoinRequest.role": pins, "NodePatch.role": pins,
        "NodePatch.availability": NodeRow.Availability.allCases.map(\.rawValue),
        "DatabaseSpec.engine": ["postgres"],
    ]
    private static let pins: [String] = NodeRow.Pin.allCases.map(\.rawValue)
    private static let plainSecrets: Set<String> = ["ClusterJoinRequest.token"]

    /// Types that the schema of an app describes.
    private static let described: [String: AppSchema.Object] = [
        "WebRouteSpec": .routeSpec, "WebShare": .routeShare, "PortSpec": .port, "Resources": .resources,
        "AutoscaleRequest": .autoscale, "VolumeBackupRule": .backupRule, "BucketAccess": .bucket,
    ]

    static func adding(to schema: JSONValue, field: String, of type: String) -> JSONValue {
        guard case .object(var parts) = schema, let kind = parts["type"]?.text else { return schema }
        let path: String = "\(type).\(field)"
        if let format = plainSecrets.contains(path) ? "password" : format(of: field, kind: kind), parts["enum"] == nil {
            parts["format"] = parts["format"] ?? .text(format)
        }
        if let words = choices[path] {
            let choice: [String: JSONValue] = ["type": "string", "enum": .array(words.map { .text($0) })]
            if kind == "array" { parts["items"] = .object(choice) } else { parts = choice }
        }
        if let known = described[type].flatMap({ AppSchema.fields(of: $0).first { $0.name == field } }) {
            parts["description"] = .text(known.about)
            if case .number(let range) = known.shape {
                parts["minimum"] = .integer(range.lowerBound)
                if range.upperBound < Int64.max { parts["maximum"] = .integer(range.upperBound) }
            }
        }
        return .object(parts)
    }

    private static func format(of field: String, kind: String) -> String? {
        if kind == "string" { return textFormats.first { $0.value.contains(field) }?.key }
        let words: [Substring] = field.split(separator: "_")
        guard kind == "integer", !words.contains("per") else { return nil }
        return integerFormats.first { words.contains($0.word) }?.format
    }
}
