// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import BaseText
package import Model

/// `type`, `o` and `device` of Docker's volume driver `local`, where they name an export of an NFS server. Pure.
package struct DriverOptions: Hashable, Sendable {
    package var export: NFSExport
    package var isReadOnly: Bool

    private static let form = "use type=nfs, o=addr=SERVER and device=:/export"

    package init(export: NFSExport, isReadOnly: Bool) {
        self.export = export
        self.isReadOnly = isReadOnly
    }

    /// - Throws: never with the text of another type's `o`, which may hold a password.
    package init(_ options: [String: String]) throws(CLIError) {
        let type = options["type"] ?? ""
        let instead = "mount it on the nodes, and bind-mount that path in the service"
        switch type {
        case "nfs", "nfs4": break
        case "cifs", "smb3":
            throw .usage(
                "`\(type)` volumes are not supported: anyone who can view the app would see the password", hint: instead
            )
        case "tmpfs":
            throw .usage("tmpfs volumes are not supported", hint: "use a tmpfs mount in the service instead")
        case "": throw .usage("the volume options have no `type`", hint: Self.form)
        default: throw .usage("volume type `\(type)` is not supported: only nfs and nfs4 are", hint: instead)
        }
        if let key = options.keys.sorted().first(where: { !["type", "o", "device"].contains($0) }) {
            throw .usage("unknown NFS volume option `\(key)`", hint: Self.form)
        }
        guard let device = options["device"] else {
            throw .usage("the volume options have no `device`", hint: Self.form)
        }
        var export = NFSExport(source: device)
        var isReadOnly = false
        for word in (options["o"] ?? "").split(whereSeparator: { $0 == "," || $0 == " " }) {
            if word.hasPrefix("addr=") {
                export.server = String(word.dropFirst("addr=".count)).filter { $0 != "[" && $0 != "]" }
            } else if word == "ro" || word == "rw" {
                isReadOnly = word == "ro"
            } else {
                export.options.append(String(word))
            }
        }
        if type == "nfs4", export.version == nil { export.options.append("nfsvers=4") }
        if let fault = export.fault { throw .usage(fault, hint: Self.form) }
        self.init(export: export, isReadOnly: isReadOnly)
    }

    /// - Parameter pairs: `type=nfs`, as they follow `--opt` and `volume-opt=`.
    package init(pairs: [String]) throws(CLIError) {
        var options: [String: String] = [:]
        for pair in pairs {
            let key = pair.prefix { $0 != "=" }
            options[String(key)] = String(pair.dropFirst(key.count + 1))
        }
        try self.init(options)
    }

    private var words: String {
        (["addr=\(export.server)"] + export.options + (isReadOnly ? ["ro"] : [])).joined(separator: ",")
    }

    /// As `driver_opts` has them.
    package var written: [String: String] { ["type": "nfs", "o": words, "device": ":\(export.path)"] }

    /// What follows `--mount`, quoted for a shell.
    package func flag(target: String) -> String {
        let fields = [
            "dst=\(target)", "volume-opt=type=nfs", "volume-opt=device=:\(export.path)", "volume-opt=o=\(words)",
        ]
        let text = fields.map { $0.containsBytes(",") ? "\"\($0)\"" : $0 }.joined(separator: ",")
        return text.singleQuoted
    }
}
