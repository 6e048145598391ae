// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Volumes for the paths an image declares as such (`VOLUME`), so that what a database writes there outlives its containers and
/// releases without anybody having thought of it.
public enum ImageVolumes {
    /// Mounts for the paths that nothing is mounted at or above. None for several replicas, which must not write one volume, and for
    /// what goes with the command that runs it.
    /// - Parameter kept: what is mounted there now and is one of these, perhaps by a former name of the app: it stays.
    public static func mounts(
        _ paths: [String], for service: ServiceSpec, of app: String, kept: [MountSpec] = []
    ) -> [MountSpec] {
        // A shared volume would tie the replicas that are added later to one node.
        guard service.operatorName == nil else { return [] }
        guard service.replicas <= 1, !service.isGlobal, service.attach == nil || service.attach == .console else {
            return []
        }
        var targets = service.mainContainer.mounts.map(\.target)
        return paths.sorted().compactMap { path in
            var clean = Substring(path)
            while clean.utf8.count > 1, clean.hasSuffix("/") { clean.removeLast() }
            let target = String(clean)
            guard target.hasPrefix("/"), target != "/", !target.containsBytes("//"), !target.containsBytes("/."),
                !targets.contains(where: { target == $0 || target.hasPrefix($0 + "/") })
            else { return nil }
            targets.append(target)
            let source = kept.first { $0.target == target }?.source
            return MountSpec(
                source: source ?? .volume(name(of: target, service: service.name, app: app)), target: target)
        }
    }

    /// The paths of `image` that get a volume. A one-shot service gets none, as an empty volume would bind it to one node. It
    /// keeps those that it has already, so that it loses no data and does not run again.
    ///
    /// A service is one-shot when another one waits for it to complete. `restart: no` does not tell: it is Compose's default,
    /// also for databases.
    public static func paths(
        _ image: [String], for service: ServiceSpec, among services: [ServiceSpec], kept: [MountSpec]
    ) -> [String] {
        let isOneShot = services.contains { other in
            other.dependsOn?.contains { $0.service == service.name && $0.condition == .completed } ?? false
        }
        guard isOneShot else { return image }
        return image.filter { path in kept.contains { $0.target.split(separator: "/") == path.split(separator: "/") } }
    }

    /// `db-var-lib-postgresql-data`; the same for every release.
    public static func name(of path: String, service: String, app: String) -> String {
        let words = (service == app ? app : "\(app)-\(service)") + path
        var name = ""
        for character in words.lowercased() {
            let isPlain = character.isASCII && (character.isLetter || character.isNumber)
            if isPlain { name.append(character) } else if !name.hasSuffix("-") { name.append("-") }
        }
        while name.hasSuffix("-") { name.removeLast() }
        guard name.count > 40 || name.isEmpty else { return name }
        // Two long paths that begin alike stay apart.
        return "\(name.prefix(31))-\(StableHash.short(words))"
    }

    /// Whether the image requested a mount. Without a recorded origin, as in old specs, the volume's name decides.
    /// - Parameter names: what the app was called before; its only service may have been named like it.
    public static func made(
        _ mount: MountSpec, service: String, app: String, formerly names: [String] = []
    ) -> Bool {
        if let fromImage = mount.fromImage { return fromImage }
        let pairs = [(service, app)] + names.flatMap { [(service, $0), (service == app ? $0 : service, $0)] }
        return pairs.contains { service, app in
            mount.source == .volume(name(of: mount.target, service: service, app: app))
        }
    }

    /// The mounts of a deployed service, each with its origin. A mount that is deployed already keeps its form where that
    /// reads correctly, so that an unchanged app gets no release after an upgrade.
    /// - Parameters:
    ///   - sent: the service as the request has it.
    ///   - added: the mounts for the volumes of its image.
    ///   - declared: the `VOLUME` paths of the image; nil if the image was not looked up.
    ///   - present: the mounts that the service has now.
    public static func withOrigins(
        _ sent: ServiceSpec, added: [MountSpec], declared: [String]?, present: [MountSpec], app: String,
        formerly names: [String] = []
    ) -> [MountSpec] {
        func deployed(_ mount: MountSpec) -> MountSpec? {
            present.first { ($0.source, $0.target, $0.container) == (mount.source, mount.target, mount.container) }
        }
        func isMade(_ mount: MountSpec) -> Bool { made(mount, service: sent.name, app: app, formerly: names) }
        let named = sent.mounts.map { given -> MountSpec in
            var mount = given
            mount.fromImage = nil
            let isDeclared = declared?.contains { $0.split(separator: "/") == mount.target.split(separator: "/") }
            if let old = deployed(mount), isMade(old) {
                // A client that writes a service back sends the image's mounts too.
                let isWrittenBack = given.fromImage == true || sent.imageDigest != nil && declared == nil
                if isWrittenBack || old.fromImage == nil && isDeclared != false {
                    mount.fromImage = old.fromImage
                    return mount
                }
            }
            if isMade(mount) { mount.fromImage = false }
            return mount
        }
        return named
            + added.map { given in
                var mount = given
                let old = deployed(mount)
                mount.fromImage = old != nil && old?.fromImage == nil && isMade(given) ? nil : true
                return mount
            }
    }
}

extension ServiceSpec {
    public mutating func forgetMountOrigins() {
        for index in mounts.indices where mounts[index].fromImage != nil { mounts[index].fromImage = nil }
    }
}
