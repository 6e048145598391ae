// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Model

extension MountMapping {
    /// Version 0.2.0 mounted only the files of a directory. Where that was inside a volume, the volume has the service's data, and
    /// a new mount would hide it.
    func volume(holdingWritesTo mount: Project.Mount, files: [String]) -> String? {
        guard !mount.isReadOnly, let deployed = ground.present.first(where: { $0.name == service }) else { return nil }
        let mounted = (deployed[.config] + deployed[.secret]).filter { $0.copied != true }
        guard mounted.contains(where: { $0.path(below: mount.target).map(files.contains) == true }) else { return nil }
        let above = deployed.mounts.filter { "\(mount.target)/".hasBytePrefix("\($0.target)/") }
        guard let nearest = above.max(by: { $0.target.utf8.count < $1.target.utf8.count }), !nearest.readOnly,
            case .volume(let name) = nearest.source
        else { return nil }
        return name
    }

    /// An image gets no automatic volume inside a mount. One that the service already has must stay.
    func imageVolumes(below target: String) -> [MountSpec] {
        let deployed = ground.present.first { $0.name == service }?.mounts ?? []
        return deployed.filter { mount in
            mount.target.hasBytePrefix("\(target)/") && !(targets + mounts.map(\.target)).contains(mount.target)
                && ImageVolumes.made(mount, service: service, app: app, formerly: ground.formerNames)
        }
    }
}
