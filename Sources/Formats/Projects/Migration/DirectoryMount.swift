// SPDX-License-Identifier: Apache-2.0
package import Model

/// A directory of the project whose files go to other nodes with the release.
struct DirectoryMount: Hashable, Sendable {
    var service: String
    var target: String
    var isReadOnly: Bool
    /// Automatic volumes inside it that the deployed service has.
    var imageVolumes: [MountSpec]
}

// Version 0.2.0 mounted only the files of such a directory, so that new files in it were lost with the container. Correcting that
// restarts the service, and therefore waits until the service is replaced anyway.
extension ProjectPlan {
    /// The services that are deployed in the old way, each as it would be if it stayed so.
    package func oldForms(of present: [ServiceSpec]) -> [ServiceSpec] {
        services.compactMap { service in
            let mounts = oldMounts(of: service.name, in: present), targets = Set(mounts.map(\.target))
            guard !targets.isEmpty else { return nil }
            var old = service
            let kept = mounts.flatMap(\.imageVolumes)
            old.mounts.removeAll { targets.contains($0.target) || kept.contains($0) }
            for kind in FileKind.allCases {
                for (place, file) in old[kind].enumerated()
                where targets.contains(where: { file.path(below: $0) != nil }) {
                    old[kind][place].copied = nil
                }
            }
            return old
        }
    }

    func oldMounts(of service: String, in present: [ServiceSpec]) -> [DirectoryMount] {
        guard let deployed = present.first(where: { $0.name == service }) else { return [] }
        return directoryMounts.filter { mount in
            mount.service == service && !deployed.mounts.contains { $0.target == mount.target }
                && (deployed[.config] + deployed[.secret]).contains { $0.path(below: mount.target) != nil }
        }
    }
}

extension DirectoryMount {
    /// Tells the user about a mount that stays as version 0.2.0 made it.
    var oldFormMessage: String {
        guard !isReadOnly else {
            return "only the files are read-only; the directory becomes read-only when the service's tasks are "
                + "replaced"
        }
        return
            "files written here are LOST when the task is replaced, because an older version deployed the service; save them "
            + "with `hivemind cp`, then run `hivemind up --force-recreate` to put the directory on a volume"
    }
}
