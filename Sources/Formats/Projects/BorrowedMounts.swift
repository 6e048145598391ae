// SPDX-License-Identifier: Apache-2.0
internal import Compose

/// What `volumes_from` gives a service: the mounts that the file names for others, also those that these have borrowed.
struct BorrowedMounts: Sendable {
    /// By target, with the service that names it, as the file calls it.
    private(set) var mounts: [String: (mount: Project.Mount, owner: String)] = [:]
    private(set) var verdicts: [MountMapping.Verdict] = []

    /// - Parameter known: of services that were looked at before; gets this one.
    static func of(
        _ service: Project.Service, in project: Project, known: inout [String: BorrowedMounts]
    ) -> BorrowedMounts {
        if let found = known[service.name] { return found }
        var result = BorrowedMounts()
        // A circle ends here.
        known[service.name] = result
        for text in (service["volumes_from"]?.list ?? []).compactMap(\.text) {
            let parts = text.split(separator: ":").map(String.init)
            let isContainer: Bool = parts.count > 1 && parts[0] == "container"
            guard
                let lender = project.services.first(where: {
                    isContainer ? $0.containerName == parts[1] : $0.name == parts.first
                })
            else {
                result.verdicts.append(
                    (.refused, "`\(text)` is not a service in this file; mount the same named volumes in both instead"))
                continue
            }
            var lent = of(lender, in: project, known: &known).mounts
            for mount in lender.mounts where mount.kind != .tmpfs { lent[mount.target] = (mount, lender.name) }
            if lent.isEmpty {
                result.verdicts.append(
                    (
                        .refused,
                        "volumes declared only by the image of `\(lender.name)` are not shared; add them to that "
                            + "service's `volumes`"
                    )
                )
            }
            for (target, entry) in lent {
                var mount = entry.mount
                if parts.dropFirst().contains("ro") { mount.isReadOnly = true }
                result.mounts[target] = (mount, entry.owner)
            }
        }
        for mount in service.mounts { result.mounts[mount.target] = nil }
        if service["volumes_from"] != nil, result.verdicts.isEmpty {
            result.verdicts.append(
                (.honoured, "shares the mounts listed in the file, but not volumes declared only by an image"))
        }
        known[service.name] = result
        return result
    }
}
