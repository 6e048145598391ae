// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// Names the configs and secrets that carry bind-mounted files. No name depends on where the project's directory is.
struct MountedFileNames: Sendable {
    let app: String
    let directory: String
    /// The services that are deployed.
    let present: [ServiceSpec]

    /// Renames the files that have a `source`, and their uses.
    func apply(to files: inout [ProjectPlan.GivenFile], _ services: inout [ServiceSpec]) {
        var names: [FileKey: String] = [:]
        var taken = Set(services.flatMap(\.fileKeys).map(\.name))
        for file in files {
            guard let path = file.source else { continue }
            let name = name(of: path, besides: taken)
            names[FileKey(file.kind, file.name)] = name
            taken.insert(name)
        }
        for file in files {
            guard let old = formerName(of: file, in: services), taken.insert(old).inserted else { continue }
            names[FileKey(file.kind, file.name)] = old
        }
        for index in files.indices {
            files[index].name = names[FileKey(files[index].kind, files[index].name)] ?? files[index].name
        }
        for index in services.indices {
            for kind in FileKind.allCases {
                for (place, file) in services[index][kind].enumerated() {
                    services[index][kind][place].name = names[FileKey(kind, file.name)] ?? file.name
                }
            }
        }
    }

    /// `shop.nginx-default-conf-1c9e2f0a`. The hash tells `a_b` from `a-b`. A file outside the project goes by its last component.
    private func name(of path: String, besides taken: Set<String>) -> String {
        let prefix = (directory.hasSuffix("/") ? directory : "\(directory)/").utf8
        let inner =
            path.utf8.starts(with: prefix)
            ? String(decoding: path.utf8.dropFirst(prefix.count), as: UTF8.self) : "../\(PathText.name(of: path))"
        // The name of a secret has at most 64 characters, of which the dot, the dash and the hash take 10.
        let words = ObjectName.make(inner, most: .max).suffix(max(1, 54 - app.count)).drop { $0 == "-" }
        var number = 0
        while true {
            let name = "\(app).\(words)-\(StableHash.short(number == 0 ? inner : "\(inner) \(number)"))"
            if !taken.contains(name) { return name }
            number += 1
        }
    }

}
