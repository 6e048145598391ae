// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model
package import Store

/// A volume with the name and the labels that Docker's clients know. A feature record keeps both, because Hivemind's volumes
/// have stricter names and no labels.
package struct DockerVolume: Sendable {
    /// It has no owner: it is written before its volume, while an earlier volume of that name may still be being deleted.
    package static let records: RecordType<ObjectKey, JSONValue> = RecordType(
        "docker-volume", coding: .document)
    package static let anonymousLabel: String = "com.docker.volume.anonymous"

    package let key: ObjectKey
    package let name: String
    package let labels: [String: String]
    /// The driver options.
    package let options: [String: String]
    package let createdAt: Timestamp
    /// It was created through Docker's API.
    package let isStandalone: Bool
    /// The apps that mount it.
    package let users: [String]

    package var isAnonymous: Bool { labels[Self.anonymousLabel] != nil }
    /// Containers mount this directory in place of the volume.
    package var directory: BoundDirectory? { options.isEmpty ? nil : try? BoundDirectory(options: options) }

    /// The Hivemind name for a Docker name.
    package static func storedName(_ name: String) -> String {
        if (try? Validation.name(name, kind: "volume")) != nil { return name }
        let words: [Substring] = name.lowercased().prefix(27).split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        return (words + [DockerID.of(name).prefix(12)]).joined(separator: "-")
    }

    /// - Parameter createdAt: nil just before the volume is created.
    package static func record(name: String, labels: [String: String], options: [String: String], createdAt: Timestamp?)
        -> JSONValue
    {
        [
            "name": .text(name), "labels": .texts(labels), "options": .texts(options),
            "created": createdAt.map { .integer($0.milliseconds) } ?? .null,
        ]
    }

    package static func all(in view: StateView) throws -> [DockerVolume] {
        let records = try view.list(Self.records).byKey
        return try view.volumes().filter { !$0.deleting }.map { row in
            let value: JSONValue? = records[row.key].flatMap { Self.value(of: $0, for: row) }
            return DockerVolume(
                key: row.key, name: value?["name"]?.text ?? row.key.name, labels: value?["labels"]?.textMap ?? [:],
                options: value?["options"]?.textMap ?? [:], createdAt: row.createdAt, isStandalone: value != nil,
                users: row.users)
        }
    }

    /// `hivemind volume rm` leaves the record behind. A later volume of that name must not inherit its labels.
    private static func value(of record: StoredRecord<ObjectKey, JSONValue>, for row: VolumeRow) -> JSONValue? {
        let value: JSONValue = record.value
        guard let created = value["created"]?.integer else {
            return (0...30_000).contains(row.createdAt - record.updatedAt) ? value : nil
        }
        return created == row.createdAt.milliseconds ? value : nil
    }
}
