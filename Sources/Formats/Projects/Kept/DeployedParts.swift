// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import Model

/// The mounts, secrets, configs and images that the last deploy made from files that the cluster does not keep.
/// An edit of the project reuses them, as long as it leaves their entries alone.
struct DeployedParts: Sendable {
    struct Bind: Hashable, Sendable {
        var service: String
        var source: String
        var target: String
        var isReadOnly: Bool
    }

    /// A bind mount may have become a volume, or one config or secret for each of its files.
    struct Mounted: Sendable {
        var mounts: [MountSpec]
        var secrets: [FileSpec]
        var configs: [FileSpec]
    }

    private(set) var binds: [Bind: Mounted] = [:]
    /// The service of a lone Dockerfile, as the file had it before the edit.
    var loneService: ServiceSpec?
    private var sources: [FileKey: Project.Source.Content] = [:]

    init() {}

    /// - Parameter old: the project as it was deployed.
    init(of old: Project, on ground: ProjectPlan.Ground) {
        for (kind, list) in [(FileKind.secret, old.secrets), (.config, old.configs)] {
            for source in list { sources[FileKey(kind, source.name)] = source.content }
        }
        let plan: ProjectPlan = ProjectPlan(old, on: ground)
        for bind in plan.binds {
            guard let deployed = ground.present.first(where: { $0.name == bind.service }).map(DatabaseService.plain),
                let spec: ServiceSpec = plan.services.first(where: { $0.name == bind.service })
            else { continue }
            var others: [String] = spec.mounts.map(\.target) + (spec[.secret] + spec[.config]).compactMap(\.target)
            others += plan.binds.filter { $0.service == bind.service }.map(\.target)
            let inner: [String] = others.filter { $0 != bind.target && Self.covers(bind.target, $0) }
            func isPart(_ target: String?) -> Bool {
                guard let target else { return false }
                return Self.covers(bind.target, target) && !inner.contains { Self.covers($0, target) }
            }
            let parts: Mounted = Mounted(
                mounts: deployed.mounts.filter { isPart($0.target) },
                secrets: deployed[.secret].filter { isPart($0.target) },
                configs: deployed[.config].filter { isPart($0.target) })
            if parts.mounts.count + parts.secrets.count + parts.configs.count > 0 { binds[bind] = parts }
        }
    }

    /// Whether the cluster has the content of a secret or config whose file or variable is not available.
    func has(_ source: Project.Source, _ kind: FileKind) -> Bool {
        sources[FileKey(kind, source.name)] == source.content
    }

    /// Replaces each `build` by the image that its service runs.
    static func reuseImages(in project: inout Project, of old: Project, running: [ServiceSpec]) throws(CLIError) {
        let name: String = project.name
        func image(_ service: Project.Service) -> String { service.image ?? "\(name)-\(service.name)" }
        var built: [String: String] = [:]
        for service in project.services where service.build != nil {
            let former: Project.Service? = old.services.first { $0.name == service.name }
            // With another `image`, the user has chosen an image that exists.
            if service.image != nil, former?.image != service.image { continue }
            guard former?["build"] == service["build"],
                let deployed: ServiceSpec = running.first(where: { $0.name == ObjectName.make(service.name) })
            else {
                throw .usage(
                    "service `\(service.name)` needs a new build, but the cluster does not keep build contexts",
                    hint: "upload the project's folder, push a commit, or run `hivemind up`")
            }
            built[image(service)] = DatabaseService.plain(deployed).image
        }
        for (index, service) in project.services.enumerated() {
            guard let deployed: String = built[image(service)] else { continue }
            project.services[index].values.put("build", nil, at: service.place)
            project.services[index].values.put("image", .text(deployed), at: service.place)
            project.services[index].values.put("pull_policy", .text("never"), at: service.place)
        }
    }

    private static func covers(_ directory: String, _ path: String) -> Bool {
        "\(path)/".hasBytePrefix("\(directory)/")
    }
}
