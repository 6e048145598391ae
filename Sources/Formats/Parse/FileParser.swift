// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

/// `--secret` and `--config` of an app.
package enum FileParser {
    /// `NAME`, `NAME:TARGET` with a path or a name below /run/secrets, or `NAME:env:VARIABLE`.
    package static func secret(_ text: String) throws(CLIError) -> FileSpec {
        let parts = text.parts(between: ":").map(String.init)
        switch parts.count {
        case _ where parts.contains(""): break
        case 1: return FileSpec(name: parts[0], target: "\(FileSpec.secretsDirectory)/\(parts[0])")
        case 2:
            let target = parts[1].hasPrefix("/") ? parts[1] : "\(FileSpec.secretsDirectory)/\(parts[1])"
            return FileSpec(name: parts[0], target: target)
        case 3 where parts[1] == "env": return FileSpec(name: parts[0], variable: parts[2])
        default: break
        }
        throw .usage(
            "invalid --secret `\(text)`",
            hint: "use --secret NAME, NAME:/path/in/container, or NAME:env:VARIABLE")
    }

    package static func config(_ text: String) throws(CLIError) -> FileSpec {
        let parts = text.parts(between: ":").map(String.init)
        guard parts.count == 2, !parts[0].isEmpty, parts[1].hasPrefix("/") else {
            throw .usage(
                "invalid --config `\(text)`: missing absolute path in the container", hint: "use --config NAME:/path")
        }
        return FileSpec(name: parts[0], target: parts[1])
    }
}
