// SPDX-License-Identifier: Apache-2.0

/// Variables that a file may use: what is set outside, then files of variables, of which the later ones win.
struct ProjectVariables {
    private(set) var values: [String: String]

    /// The files that were added.
    private(set) var files: [String] = []

    init(_ values: [String: String]) { self.values = values }

    subscript(_ name: String) -> String? {
        get { values[name] }
        set { values[name] = newValue }
    }

    /// Adds what is not set yet.
    /// - Parameter fixed: if given, only these values stay, and the files override all others.
    mutating func add(
        _ paths: [String], _ files: FileAccess, _ findings: inout Findings, keeping fixed: [String: String]? = nil
    ) throws(ComposeError) {
        var added: [String: String] = fixed == nil ? [:] : values
        values = fixed ?? values
        self.files += paths
        for path in paths {
            let (outside, before) = (values, added)
            var file = VariableFile(file: path, lookup: { outside[$0] }, earlier: { before[$0] })
            file.read(try files.text(path))
            findings.add(file.findings)
            for variable in file.variables { added[variable.name] = variable.value }
        }
        values.merge(added) { outside, _ in outside }
    }

    /// `.env` of a directory, if there is one.
    mutating func addDefault(in directory: String, _ files: FileAccess, _ findings: inout Findings) throws(ComposeError)
    {
        let path = PathText.absolute(".env", from: directory)
        switch files.kind(path) {
        case .directory where files.kind("\(path)/pyvenv.cfg") == .file:
            findings.note(
                .ignored, "`\(path)` is a Python virtual environment; no environment variables are read from it",
                key: Trail(), at: nil)
        // Any other directory is mostly what Docker left where a file was missing: going on would run without its values.
        case .file, .directory: try add([path], files, &findings)
        case .missing: break
        }
    }

    /// Names without a value get that of the variable, if it is set.
    func filled(_ pairs: Mapping) -> Mapping {
        pairs.compactMapValues { entry in
            guard entry.value.isNull, let text = values[entry.key] else { return entry.value }
            return Value(.text(text), at: entry.value.place)
        }
    }

    /// As Compose reads its own variables.
    func isOn(_ name: String) -> Bool { ["1", "true", "t"].contains(values[name]?.lowercased()) }
}
