// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The volumes that one mount without a source has had. As in Compose, a deployed service keeps its volume. After `down`, or with
/// `up --renew-anon-volumes`, it gets a new one, and the old one stays until the user deletes it.
struct AnonymousVolume: Hashable, Sendable {
    var app: String
    var service: String
    var target: String

    /// `shop-web-cache`. Later ones are `shop-web-cache-anon2` and so on.
    private var first: String { ImageVolumes.name(of: target, service: service, app: app) }
    private var stem: String { "\(ObjectName.make(first, most: 30))-anon" }

    /// Counts from 1. Nil for a volume that is not one of this mount's.
    func number(of volume: String) -> Int? {
        if volume == first { return 1 }
        guard volume.hasPrefix(stem), let number = Int(volume.dropFirst(stem.count)), (2...99_999).contains(number)
        else { return nil }
        return name(number) == volume ? number : nil
    }

    private func name(_ number: Int) -> String { number == 1 ? first : "\(stem)\(number)" }

    /// - Returns: the volume to mount, and the one that it replaces.
    func choose(on ground: ProjectPlan.Ground) -> (name: String, replaced: String?) {
        let deployed = ground.present.first { $0.name == service }?.mounts.first { $0.target == target }
        var newest = ground.volumes.compactMap(number).max() ?? 0
        if case .volume(let name)? = deployed?.source {
            let owners = ([app] + ground.formerNames).map { AnonymousVolume(app: $0, service: service, target: target) }
            if !ground.renewsAnonymousVolumes, owners.contains(where: { $0.number(of: name) != nil }) {
                return (name, nil)
            }
            newest = max(newest, number(of: name) ?? 0)
        }
        // A file that was sent alone comes without the deployed services, which most likely have the newest volume.
        if ground.absent != nil || newest == 0 { return (name(max(1, newest)), nil) }
        return (name(newest + 1), name(newest))
    }
}

extension ProjectPlan {
    /// Whether a mount without a source has or had this volume.
    package func isAnonymous(_ volume: String) -> Bool { anonymous.contains { $0.number(of: volume) != nil } }
}
