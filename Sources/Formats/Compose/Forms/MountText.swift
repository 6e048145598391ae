// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// The texts that stand for a map: `./data:/data:ro`, `/dev/fuse`, or the value of one key.
extension Reading {
    /// - Returns: nil after a fault that was noted.
    mutating func short(_ form: ShortForm, _ text: String, at place: Place) -> Mapping? {
        switch form {
        case .key(let key): return Mapping([(key, Value(.text(text), at: place))])
        case .mount: return mount(text, at: place)
        case .device: return device(text, at: place)
        }
    }

    /// `[source:]target[:options]`. Options that nobody knows are ignored, as they always were.
    private mutating func mount(_ text: String, at place: Place) -> Mapping? {
        let parts = Self.split(text)
        guard !text.isEmpty, parts.count <= 3, parts.allSatisfy({ !$0.isEmpty }) else {
            let message =
                text.isEmpty
                ? "the mount is empty"
                : "`\(text)` has \(parts.count > 3 ? "too many colons" : "an empty section between colons")"
            findings.fail(
                .invalidValue, message, key: trail, at: place, hint: "use the format SOURCE:TARGET or SOURCE:TARGET:ro")
            return nil
        }
        func value(_ content: Value.Content) -> Value { Value(content, at: place) }
        let source = parts.count > 1 ? parts[0] : nil
        var map = Mapping()
        let isPath = source.map(PathText.isPath) ?? false
        map["type"] = value(.text(isPath ? "bind" : "volume"))
        if let source { map["source"] = value(.text(source)) }
        map["target"] = value(.text(parts.count > 1 ? parts[1] : parts[0]))
        var (bind, volume) = (Mapping(), Mapping())
        for option in parts.count > 2 ? parts[2].split(separator: ",") : [] {
            switch option {
            case "ro": map["read_only"] = value(.bool(true))
            case "nocopy": volume["nocopy"] = value(.bool(true))
            case "z", "Z": bind["selinux"] = value(.text(String(option)))
            case "rprivate", "private", "rshared", "shared", "rslave", "slave":
                bind["propagation"] = value(.text(String(option)))
            default: break
            }
        }
        // Either is there in the long form, too, to say which kind it is.
        if isPath || !bind.isEmpty { map["bind"] = value(.map(bind)) }
        if !isPath || !volume.isEmpty { map["volume"] = value(.map(volume)) }
        return map
    }

    /// At colons, but for that of a Windows drive. Where nothing follows, a letter is the name of a volume: `v:/data`.
    private static func split(_ text: String) -> [String] {
        var parts = text.parts(between: ":").map(String.init)
        if parts.count == 2 { return parts }
        var index = 0
        // A mount has at most three parts, and each removal moves all later ones.
        while index + 1 < parts.count, index < 3 {
            if parts[index].utf8.count == 1, parts[index].first?.isLetter == true {
                parts[index] += ":" + parts.remove(at: index + 1)
            }
            index += 1
        }
        return parts
    }

    /// `source[:target[:permissions]]`, or a CDI name such as `vendor.com/gpu=0`.
    private mutating func device(_ text: String, at place: Place) -> Mapping? {
        let parts = text.parts(between: ":").map(String.init)
        guard parts.count <= 3, parts.allSatisfy({ !$0.isEmpty }) else {
            findings.fail(
                .invalidValue, "invalid device `\(text)`", key: trail, at: place,
                hint: "use the format /dev/x or /dev/x:/dev/y:rwm")
            return nil
        }
        let target = parts.count > 1 ? parts[1] : parts[0]
        let values = [("source", parts[0]), ("target", target), ("permissions", parts.count > 2 ? parts[2] : "rwm")]
        return Mapping(values.map { ($0, Value(.text($1), at: place)) })
    }
}
