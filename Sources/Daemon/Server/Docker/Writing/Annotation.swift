// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading
internal import Model

extension StandaloneSpec {
    /// A setting as the client sent it, in the section `Config`, `HostConfig` or `Networks` of the annotation.
    subscript(section: String, name: String) -> JSONValue? {
        get { sections[section]?[name] }
        set {
            var all: [String: JSONValue] = sections
            var members: [String: JSONValue] = all[section]?.members ?? [:]
            members[name] = newValue
            all[section] = .object(members)
            annotation = JSONValue.object(all).jsonText
        }
    }

    private var sections: [String: JSONValue] { annotation.flatMap { JSONValue(parsing: $0) }?.members ?? [:] }
}
