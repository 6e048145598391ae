// SPDX-License-Identifier: Apache-2.0

extension Completion {
    /// A service with its files of variables and labels put into `environment` and `labels`, which say more than they do.
    mutating func fold(_ service: Value, _ trail: Trail, _ access: FileAccess) throws(ComposeError) -> Value {
        guard service["env_file"] != nil || service["label_file"] != nil else { return service }
        var service = service
        if var files = service["env_file"]?.list {
            // A service that gets all of `.env` would otherwise keep the values that the environment overrides.
            let usual: String = PathText.absolute(".env", from: directory)
            if let environmentVariables, let index: Int = files.firstIndex(where: { $0["path"]?.text == usual }) {
                files.insert(files[index], at: index + 1)
                files[index + 1][key: "path"] = Value(.text(environmentVariables), at: files[index].place)
                // The environment's file may be the only one.
                files[index][key: "required"] = Value(.bool(false), at: files[index].place)
            }
            let own = service["environment"]?.map ?? Mapping()
            let trail = trail.then("env_file")
            var folded = Mapping()
            for (index, file) in files.enumerated() {
                guard let path = file["path"]?.text, !path.isEmpty else {
                    findings.fail(.missing, "`path` is required", key: trail.then(index), at: file.place)
                    continue
                }
                if file["required"]?.bool == false, access.kind(path) == .missing { continue }
                let format = file["format"]?.text ?? ""
                guard ["", "raw"].contains(format) else {
                    findings.fail(
                        .invalidValue, "unsupported format `\(format)`", key: trail.then(index), at: file.place,
                        hint: "use `raw`, or remove `format`")
                    continue
                }
                let (variables, before) = (variables, folded)
                var reader = VariableFile(
                    file: path, lookup: { variables[$0] ?? own[$0]?.text }, earlier: { before[$0]?.text })
                let text = try text(path, access, asker: file, trail.then(index))
                if format == "raw" { reader.readRaw(text) } else { reader.read(text) }
                add(reader, to: &folded)
                for name in reader.references where variables[name] != nil {
                    findings.uses.add(VariableUse(name: name, isSet: true))
                }
            }
            service[key: "env_file"] = nil
            put(folded, under: "environment", of: &service)
        }
        if let files = service["label_file"]?.list {
            var folded = Mapping()
            for (index, file) in files.enumerated() {
                let before = folded
                var reader = VariableFile(file: file.text ?? "", lookup: { _ in nil }, earlier: { before[$0]?.text })
                reader.read(try text(file.text ?? "", access, asker: file, trail.then("label_file").then(index)))
                add(reader, to: &folded)
            }
            service[key: "label_file"] = nil
            put(folded, under: "labels", of: &service)
        }
        return ordered(service, Schema.service)
    }

    private func text(_ path: String, _ access: FileAccess, asker: Value, _ trail: Trail) throws(ComposeError) -> String
    {
        do throws(ComposeError) {
            return try access.text(path, asker: asker, key: trail)
        } catch {
            var error = error
            if access.kind(path) == .missing {
                let sample = [".example", ".sample", ".dist", ".template"].map { path + $0 }.first {
                    access.kind($0) == .file
                }
                error.faults[0].hint =
                    sample.map { "copy \($0) and fill in the values" }
                    ?? "set `required: false` if the file is optional"
            }
            throw error
        }
    }

    private mutating func add(_ reader: VariableFile, to folded: inout Mapping) {
        findings.add(reader.findings)
        for variable in reader.variables {
            folded[variable.name] = Value(.text(variable.value), at: Place(file: reader.file, line: variable.line))
        }
    }

    private func put(_ folded: Mapping, under key: String, of service: inout Value) {
        guard !folded.isEmpty else { return }
        var all = folded
        for (name, value) in service[key]?.map?.entries ?? [] { all[name] = value }
        service[key: key] = Value(.map(all.sorted()), at: service[key]?.place ?? service.place)
    }
}
