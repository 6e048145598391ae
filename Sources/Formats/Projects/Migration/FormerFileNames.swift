// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

extension MountedFileNames {
    /// Version 0.2.0 named a file after its absolute path. A deployed service keeps that name, because another one would restart it.
    func formerName(of file: ProjectPlan.GivenFile, in services: [ServiceSpec]) -> String? {
        guard let path = file.source else { return nil }
        let ending = ObjectName.make(PathText.name(of: path), most: .max)
        for service in services {
            let deployed = present.first { $0.name == service.name }?[file.kind] ?? []
            for use in service[file.kind] where use.name == file.name {
                guard let name = deployed.first(where: { $0.target == use.target })?.name, name.hasPrefix("\(app).")
                else { continue }
                let rest = name.dropFirst(app.count + 1)
                // A long path was cut to 40 characters, and ends with a hash.
                let isCut = rest.count == 40 && rest.suffix(6).allSatisfy(\.isHexDigit)
                // A file name without ASCII letters or digits left no trace.
                if isCut || rest == ending || rest.hasSuffix("-\(ending)") || ending == "x" { return name }
            }
        }
        return nil
    }
}
