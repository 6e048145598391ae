// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Compose
package import Model

/// `--volume`, `--tmpfs`, and `--mount` as Docker has it.
package enum MountParser {
    static let form = "use NAME:/path, /host/path:/path or ./path:/path, with :ro for read-only"

    /// `name:/path[:ro|:rw]`, or a path of the node in place of the name. Options of Docker without a meaning here are accepted.
    /// - Parameter directory: what a relative path is relative to.
    package static func volume(_ text: String, directory: String) throws(CLIError) -> MountSpec {
        func refuse(_ why: String, hint: String = form) -> CLIError { .usage("--volume `\(text)`: \(why)", hint: hint) }
        let parts = text.parts(between: ":").map(String.init)
        guard parts.count > 1 else {
            throw refuse(
                "both a source and a target are required",
                hint: text.hasPrefix("/") ? "add a volume name: NAME:\(text)" : form)
        }
        guard parts.count <= 3 else { throw refuse("has more than three parts") }
        var isReadOnly = false
        if parts.count == 3 {
            for option in parts[2].parts(between: ",") {
                switch option {
                case "ro": isReadOnly = true
                case "rw", "z", "Z", "private", "rprivate", "cached", "delegated", "consistent": break
                case "nocopy":
                    throw refuse(
                        "nocopy is not supported: a new volume is always filled with the image's files at that "
                            + "path", hint: "remove nocopy")
                default: throw refuse("`\(option)` is neither ro nor rw")
                }
            }
        }
        guard parts[1].hasPrefix("/") else { throw refuse("`\(parts[1])` is not an absolute path in the container") }
        return MountSpec(
            source: try source(parts[0], directory: directory, refuse), target: parts[1], readOnly: isReadOnly)
    }

    private static func source(
        _ text: String, directory: String, _ refuse: (String, String) -> CLIError
    ) throws(CLIError) -> MountSpec.Source {
        guard !text.isEmpty else { throw refuse("has no source", form) }
        if text.hasPrefix("/") { return .bind(PathText.clean(text)) }
        if text.hasPrefix("~") { throw refuse("the shell did not expand `~`", "use $HOME instead") }
        if text.hasPrefix(".") || text.contains("/") { return .bind(PathText.clean("/\(directory)/\(text)")) }
        if text.contains(where: { $0 == "{" || $0 == "}" }) {
            guard let fault = ReplicaVolumes.fault(text) else { return .volume(text) }
            throw refuse("`\(text)` \(fault)", "use a name like data-{replica}, which is data-2 for replica 2")
        }
        let isName =
            text.utf8.allSatisfy {
                (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0)
                    || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) || $0 == UInt8(ascii: "-")
            }
        guard isName else {
            throw refuse(
                "`\(text)` is not a valid volume name",
                "use lower-case letters, digits and hyphens for a name; start a path with / or ./")
        }
        return .volume(text)
    }

    /// `/path[:size=64m,mode=1777,uid=5,exec]`. The default is `rw,noexec,nosuid,nodev`.
    package static func tmpfs(_ text: String) throws(CLIError) -> MountSpec {
        func refuse(_ why: String) -> CLIError {
            .usage("--tmpfs `\(text)`: \(why)", hint: "use /path, /path:size=64m or /path:size=64m,mode=700")
        }
        let parts = text.parts(between: ":", maxSplits: 1).map(String.init)
        guard parts[0].hasPrefix("/") else { throw refuse("`\(parts[0])` is not an absolute path in the container") }
        var mount = MountSpec(source: .tmpfs(sizeBytes: nil), target: parts[0])
        guard parts.count == 2 else { return mount }
        var flags: Set<String> = []
        for option in parts[1].parts(between: ",") {
            let halves = option.split(separator: "=", maxSplits: 1).map(String.init)
            switch (halves.first, halves.count) {
            case ("size", 2): mount.source = .tmpfs(sizeBytes: try SizeParser.bytes(halves[1], flag: "--tmpfs size"))
            case ("mode", 2): mount.mode = try mode(halves[1]) { refuse($0) }
            case ("ro", 1): mount.readOnly = true
            case ("rw", 1): mount.readOnly = false
            case ("noexec", 1), ("nosuid", 1), ("nodev", 1): flags.remove(String(option.dropFirst(2)))
            case _ where option == "uid=0" || option == "gid=0": break
            case _ where MountFlags.isForTmpfs(String(option)): flags.insert(String(option))
            default: throw refuse("`\(option)` is neither size=…, mode=…, uid=…, gid=… nor a flag such as exec")
            }
        }
        mount.flags = flags.isEmpty ? nil : flags.sorted()
        return mount
    }

    /// Octal, with or without a zero in front.
    package static func mode(_ text: String, _ refuse: (String) -> CLIError) throws(CLIError) -> String? {
        guard let bits = UInt16(text, radix: 8), bits <= 0o7777 else { throw refuse("mode `\(text)` is not octal") }
        let digits = String(bits, radix: 8)
        return bits == 0o1777 ? nil : String(repeating: "0", count: max(0, 3 - digits.count)) + digits
    }

    /// `type=volume,source=data,target=/data,readonly`, in any order; the type is volume where it is not said.
    package static func mount(_ text: String, directory: String) throws(CLIError) -> MountSpec {
        func refuse(_ why: String, hint: String = "use --volume NAME:/path, or --tmpfs /path") -> CLIError {
            .usage("--mount `\(text)`: \(why)", hint: hint)
        }
        var (type, source, target) = ("volume", "", "")
        var size: Int64?
        var mode: String?
        var isReadOnly = false
        var pairs: [String] = []
        guard let fields = Self.fields(text) else { throw refuse("unclosed quote") }
        for field in fields {
            let halves = field.parts(between: "=", maxSplits: 1).map(String.init)
            let value = halves.count == 2 ? halves[1] : ""
            switch halves[0] {
            case "type": type = value
            case "source", "src": source = value
            case "target", "destination", "dst": target = value
            case "readonly", "ro":
                guard ["", "true", "1", "false", "0"].contains(value) else {
                    throw refuse("`\(field)` is neither true nor false")
                }
                isReadOnly = value != "false" && value != "0"
            case "tmpfs-size": size = try SizeParser.bytes(value, flag: "--mount tmpfs-size")
            case "tmpfs-mode": mode = try Self.mode(value) { refuse($0) }
            case "consistency": break
            case "volume-opt": pairs.append(value)
            case "volume-driver" where value == "local": break
            case "volume-nocopy" where fields.contains(where: { $0.hasPrefix("volume-opt=") }): break
            case "bind-propagation" where value == "rprivate" || value == "private": break
            case _ where !pairs.isEmpty:
                throw .usage(
                    "--mount: unknown field `\(halves[0])`",
                    hint:
                        #"quote options that contain commas, as in '…,"volume-opt=o=addr=nas,soft"'"#
                )
            default: throw refuse("unknown field `\(halves[0])`")
            }
        }
        guard target.hasPrefix("/") else { throw refuse("target=/path in the container is missing") }
        if !pairs.isEmpty {
            guard type == "volume" else { throw refuse("volume-opt requires type=volume") }
            let options = try DriverOptions(pairs: pairs)
            return MountSpec(source: .nfs(options.export), target: target, readOnly: isReadOnly || options.isReadOnly)
        }
        switch type {
        case "tmpfs":
            return MountSpec(source: .tmpfs(sizeBytes: size), target: target, readOnly: isReadOnly, mode: mode)
        case "volume", "bind":
            guard !source.isEmpty else {
                throw refuse(
                    "the \(type) mount has no source",
                    hint: "add a source, such as source=data; anonymous volumes are not supported here")
            }
            let path = type == "bind" && !source.hasPrefix("/") ? "./\(source)" : source
            return MountSpec(
                source: try Self.source(path, directory: directory) { refuse($0, hint: $1) }, target: target,
                readOnly: isReadOnly)
        default: throw refuse("unknown type `\(type)`", hint: "use volume, bind or tmpfs")
        }
    }

    /// A field that begins with a quotation mark has commas in it up to the next; nil where there is none.
    private static func fields(_ text: String) -> [String]? {
        var fields = [""]
        var isQuoted = false
        for character in text {
            if character == "\"", isQuoted || fields[fields.count - 1].isEmpty {
                isQuoted.toggle()
            } else if character == ",", !isQuoted {
                fields.append("")
            } else {
                fields[fields.count - 1].append(character)
            }
        }
        return isQuoted ? nil : fields
    }
}
