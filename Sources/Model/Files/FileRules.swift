// SPDX-License-Identifier: Apache-2.0

// The rules for secrets and configs, and for giving them to a service.

extension Validation {
    /// As in Swarm.
    public static let secretBytesMax = 500 << 10
    static let filesMax = 100

    /// Name of a secret: at most 64 of `A-Z a-z 0-9 . _ -`, as it also is that of a file.
    public static func secretName(_ text: String) throws(Problem) {
        guard let fault = secretNameFault(text) else { return }
        throw Problem(
            .invalidName, "secret name \(shown(text)) \(fault)",
            hint: "use 1 to 64 of A-Z, a-z, 0-9, `.`, `_` and `-`, starting with a letter or digit")
    }

    /// Says nothing of what is in it.
    public static func secretData(_ data: SecretBytes) throws(Problem) {
        guard data.bytes.count > secretBytesMax else { return }
        throw Problem(
            .payloadTooLarge, "the secret has \(data.bytes.count) bytes, more than \(secretBytesMax)",
            hint: "keep large data in a volume, encrypted with a key that is stored as a secret")
    }

    private static func secretNameFault(_ text: String) -> String? {
        if text.isEmpty { return "is empty" }
        if text.utf8.count > 64 { return "has \(text.utf8.count) characters, more than 64" }
        func isPlain(_ scalar: Unicode.Scalar) -> Bool {
            "a"..."z" ~= scalar || "A"..."Z" ~= scalar || "0"..."9" ~= scalar
        }
        if let bad = text.unicodeScalars.first(where: { !isPlain($0) && !"._-".unicodeScalars.contains($0) }) {
            return "contains \(shown(String(bad)))"
        }
        return text.unicodeScalars.first.map(isPlain) == true ? nil : "starts with \(shown(String(text.prefix(1))))"
    }

    /// Each with its place said in full.
    static func files(
        _ kind: FileKind, of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults
    ) -> [FileSpec] {
        let files = spec[kind]
        if files.count > filesMax { faults.add(field, "has \(files.count) entries, more than \(filesMax)") }
        return files.prefix(filesMax).map { file in
            var file = file
            if kind == .secret {
                if let fault = secretNameFault(file.name) { faults.add(field, "\(shown(file.name)) \(fault)") }
            } else {
                do throws(Problem) { try configName(file.name) } catch {
                    faults.add(field, error.detail, hint: error.hint)
                }
            }
            if file.copied == false { file.copied = nil }
            file.mode = mode(of: file, field, &faults)
            if let owner = file.owner, file.ownerIDs == nil {
                faults.add(field, "owner \(shown(owner)) of \(shown(file.name)) is not UID:GID")
            }
            if let variable = file.variable {
                check(variable, file, kind, spec, field, &faults)
            } else if kind == .config, file.target == nil {
                faults.add(
                    field, "\(shown(file.name)) has no target", hint: "specify the path of the file in the container")
            } else {
                let target = file.target ?? file.name
                file.target = absolute(
                    kind == .secret && !target.hasPrefix("/") ? "\(FileSpec.secretsDirectory)/\(target)" : target,
                    field,
                    &faults)
            }
            return file
        }
    }

    private static func mode(of file: FileSpec, _ field: String, _ faults: inout SpecFaults) -> String? {
        guard let text = file.mode else { return nil }
        guard file.variable == nil, (3...4).contains(text.utf8.count), let bits = UInt16(text, radix: 8), bits < 0o1000
        else {
            faults.add(
                field, "mode \(shown(text)) of \(shown(file.name)) is not a valid file mode",
                hint: "write the permission bits in octal, such as 755")
            return text
        }
        return FileSpec.mode(bits)
    }

    private static func check(
        _ variable: String, _ file: FileSpec, _ kind: FileKind, _ spec: ServiceSpec, _ field: String,
        _ faults: inout SpecFaults
    ) {
        if kind == .config {
            faults.add(field, "config \(shown(file.name)) must be a file, not an environment variable")
        }
        if file.target != nil {
            faults.add(
                field, "\(shown(file.name)) has both a target and an environment variable",
                hint: "list it twice to get both")
        }
        if variable.isEmpty || variable.utf8.count > 256
            || variable.unicodeScalars.contains(where: { $0 == "=" || $0.properties.isWhitespace || isControl($0) })
        {
            faults.add(field, "\(shown(variable)) is not a valid environment variable name")
        }
        if spec.environment[variable] != nil {
            faults.add(
                field, "environment variable \(shown(variable)) is also set in `environment`",
                hint: "remove one of the two")
        }
    }

    /// No two things can be in one place. Of a service whose paths are normalised.
    static func checkPlaces(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        let files = spec[.secret] + spec[.config]
        checkCopiedFiles(of: spec, field, &faults)
        let targets = files.compactMap(\.target), directories = targets.map { "\($0)/" }
        var taken = Set(spec.mounts.map(\.target)), variables: Set<String> = []
        taken.subtract(files.compactMap { spec.mount(ofWritable: $0)?.target })
        for target in targets {
            if ["/", "/proc", "/sys", "/dev"].contains(where: {
                target == $0 || $0 != "/" && target.hasPrefix("\($0)/")
            }) {
                faults.add(field, "cannot put a file at \(shown(target))")
            }
            if !taken.insert(target).inserted {
                faults.add(field, "two files or mounts have the target \(shown(target))")
            }
            if let other = zip(targets, directories).first(where: { target.hasPrefix($0.1) })?.0 {
                faults.add(field, "\(shown(target)) is below \(shown(other)), which is a file")
            }
        }
        for variable in files.compactMap(\.variable) where !variables.insert(variable).inserted {
            faults.add(field, "two secrets set the environment variable \(shown(variable))")
        }
    }
}
