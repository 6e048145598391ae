// SPDX-License-Identifier: Apache-2.0
internal import Spelling

/// What was probably meant by a key that does not exist: another word, or another place.
enum UnknownKey {
    static func hint(_ name: String, _ value: Value, in keys: Keys, isTop: Bool) -> String {
        if let nearest = Suggestion.nearest(to: name, among: keys.fields.map(\.name)) {
            return "did you mean `\(nearest)`?"
        }
        if isTop {
            if value["image"] != nil || value["build"] != nil { return "a service stands under `services`, indented" }
            if Schema.service[name] != nil { return "it belongs to a service: check the indentation" }
        } else if keys === Schema.service {
            if Schema.deploy[name] != nil { return "it stands under `deploy`" }
            if Schema.healthCheck[name] != nil { return "it stands under `healthcheck`" }
            if Schema.build[name] != nil { return "it stands under `build`" }
            if Schema.file[name] != nil { return "it stands at the left, beside `services`" }
        } else if Schema.service[name] != nil {
            return "it is a key of a service: check the indentation"
        }
        return "remove it, or begin it with `x-` to keep it as a note"
    }
}
