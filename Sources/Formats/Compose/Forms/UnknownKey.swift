// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// What was probably meant by a key that does not exist: another word, or another place.
enum UnknownKey {
    static func hint(_ name: String, _ value: Value, in keys: Keys, isTop: Bool) -> String {
        if let nearest = Suggestion.nearest(to: name, among: keys.fields.map(\.name)) {
            return "did you mean `\(nearest)`?"
        }
        if isTop {
            if value["image"] != nil || value["build"] != nil { return "indent the service under `services`" }
            if Schema.service[name] != nil { return "move the key into a service; check the indentation" }
        } else if keys === Schema.service {
            if Schema.deploy[name] != nil { return "move the key under `deploy`" }
            if Schema.healthCheck[name] != nil { return "move the key under `healthcheck`" }
            if Schema.build[name] != nil { return "move the key under `build`" }
            if Schema.file[name] != nil { return "move the key to the top level, next to `services`" }
        } else if Schema.service[name] != nil {
            return "move the key directly under the service; check the indentation"
        }
        return "remove the key, or prefix it with `x-` to keep it as an extension"
    }
}
