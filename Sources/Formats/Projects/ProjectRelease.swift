// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import BaseText
package import Compose
internal import Crypto
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// The deploy request for a Compose project. `hivemind up` and the daemon both create it here, so they store the same
/// state and reject the same files. Pure.
package struct ProjectRelease: Sendable {
    /// The findings, the builds and the directories to create.
    package let plan: ProjectPlan
    /// Every file has its content, whatever its size.
    package private(set) var request: PutAppRequest
    /// The deployed services that stay as they are, because they belong to another profile or were not chosen.
    package let kept: Set<String>
    private let missingVolumes: [String]

    /// - Parameters:
    ///   - pull: overrides every `pull_policy`.
    ///   - recreates: all tasks are replaced anyway, so no service keeps its old mounts (see `oldForms`).
    /// - Throws: for a chosen service that the project does not have. `check` throws the other refusals.
    package init(
        _ project: Project, on ground: ProjectPlan.Ground, chosen: ChosenServices = ChosenServices(),
        pull: PullPolicy? = nil, recreates: Bool = false
    ) throws(CLIError) {
        try project.checkLoneDockerfile(over: ground.present)
        var plan: ProjectPlan = try chosen.plan(ProjectPlan(project, on: ground), of: project)
        for old in recreates ? [] : plan.oldForms(of: ground.present)
        where Self.isUnchanged(old, of: plan, project: project.name, on: ground) {
            plan.keep(oldForm: old, of: ground.present)
        }
        var services: [ServiceSpec] = plan.services
        let ownImages: [String] = project.services
            .filter { $0.build == nil && $0.place(of: "image").file == project.origin.environmentFile }
            .map { ObjectName.make($0.name) }
        for index in services.indices {
            services[index].labels[OriginLabel.compose] = project.name
            services[index].labels[ServiceSpec.environmentLabel] = project.origin.environment
            let hasOwnImage: Bool = ownImages.contains(services[index].name)
            services[index].labels[ServiceSpec.ownImageLabel] = hasOwnImage ? "true" : nil
            if services[index].publishesExposedPorts, project.extensions[LoneDockerfile.key] == nil {
                services[index].labels[ServiceSpec.ownFileLabel] = "true"
            }
            // Without a list, the service would keep the routes that have left the file.
            services[index].routes = services[index].routes ?? []
        }
        // As with Docker, the services of another profile keep running.
        let others: Set<String> = Set(project.leftOut.map { ObjectName.make($0) })
        let own: Set<String> = Set(services.map(\.name))
        let rest: [ServiceSpec] = ground.present.filter { service in
            !own.contains(service.name) && (!chosen.names.isEmpty || others.contains(service.name))
        }
        var request: PutAppRequest = PutAppRequest(services: services)
        let keep: [String] = chosen.names.isEmpty ? others.sorted() : [PutAppRequest.allServices]
        request.keep = keep.nilIfEmpty
        if recreates, !ground.present.isEmpty { request.recreate = own.sorted() }
        request.pull = plan.pull.mapValues { pull ?? $0 }
        request.volumes = plan.volumeClaims
        let files: [AppFile] = plan.files.map {
            AppFile(kind: $0.kind, name: $0.name, data: $0.content, shared: $0.isShared ? true : nil)
        }
        request.files = files.nilIfEmpty
        let unset: [UnsetVariable] = project.unsetVariables(of: own, besides: ground.clearedVariables)
        request.unset = unset.nilIfEmpty
        if project.keepsSettings, let new = services.first, let deployed = ground.keptService(new.name) {
            do {
                let patch: ServicePatch = try LoneDockerfile.patch(
                    from: ground.deployed.loneService, to: new, over: deployed, isScaled: !chosen.replicas.isEmpty,
                    ground)
                (request.services, request.patches) = ([], [patch])
            } catch { throw CLIError(.general, "cannot compare the settings of `\(new.name)`: \(error)") }
        }
        (self.plan, self.request, kept) = (plan, request, Set(rest.map(\.name)))
        missingVolumes = plan.externalVolumes.filter { name in
            !ground.volumes.contains { ReplicaVolumes.stands(name, for: $0) }
        }
    }

    /// Lets the services with these built images keep the digests that they run. After a rollback, the tag of such an
    /// image points to a later build.
    package mutating func keepRunning(_ images: Set<String>, on ground: ProjectPlan.Ground) {
        let running: [ServiceSpec] = ground.present.filter { images.contains($0.image) && $0.operatorName == nil }
        for (index, patch) in (request.patches ?? []).enumerated()
        where running.contains(where: { $0.name == patch.service }) {
            guard case .object(var fields) = patch.fields else { continue }
            fields["image"] = nil
            request.patches?[index].fields = .object(fields)
        }
        for (index, sent) in request.services.enumerated() where request.pull?[sent.name] != .always {
            let same: [ServiceSpec] = running.filter { $0.image == sent.image }
            guard let old: ServiceSpec = same.first(where: { $0.name == sent.name }), old.imageDigest != nil else {
                // A new service gets the image that the others run.
                if let digest: String = same.first?.imageDigest {
                    request.built = (request.built ?? [:]).merging([sent.image: digest]) { $1 }
                }
                continue
            }
            request.services[index].imageDigest = old.imageDigest
            request.services[index].imageArchitectures = old.imageArchitectures
            // The daemon does not look up an image with a digest, so it would not add the image's volumes.
            let volumes: [MountSpec] = old.mounts.filter {
                ImageVolumes.made($0, service: sent.name, app: plan.app, formerly: ground.formerNames)
            }
            request.services[index].mounts += ImageVolumes.mounts(
                volumes.map(\.target), for: sent, of: plan.app, kept: volumes)
        }
    }

    /// Lets the cluster give the services the images that this app runs in another namespace.
    package mutating func takeImages(from namespace: String) {
        (request.imagesFrom, request.unbuilt) = (namespace, plan.builds.flatMap(\.names))
    }

    /// The form of a config's content in `ground.configs`.
    package static func digest(_ content: [UInt8]) -> String { Hexadecimal.text(SHA256.hash(data: content)) }

    /// The configs whose stored content must be in `ground.configs`.
    package static func comparedConfigs(of project: Project, on ground: ProjectPlan.Ground) -> Set<String> {
        guard ground.present.contains(where: { !$0[.config].isEmpty }) else { return [] }
        return Set(ProjectPlan(project, on: ground).oldForms(of: ground.present).flatMap { $0[.config].map(\.name) })
    }

    /// - Parameter outcome: starts the message.
    /// - Throws: a usage error that lists the refused keys, or `notFound` for a missing external volume.
    package func check(_ outcome: String = "nothing was deployed") throws(CLIError) {
        let refused: [KeyFinding] = plan.refused
        guard refused.isEmpty else {
            let hint: String =
                if refused.allSatisfy({ $0.remedy == .setVariable }) {
                    "set the environment variable in the shell or in the .env file"
                } else if refused.allSatisfy({ $0.remedy == .importVolume }) {
                    "run the `volume import` command above; the Compose file does not need to change"
                } else {
                    "edit the Compose file, or add an override file: -f compose.yaml -f override.yaml"
                }
            throw .usage("\(outcome): \(refused.prefix(20).map(\.text).joined(separator: "\n"))", hint: hint)
        }
        if let name: String = missingVolumes.first {
            throw CLIError(
                .notFound, "external volume `\(name)` does not exist", hint: "hivemind volume create \(name)")
        }
    }

    /// Whether only the way of mounting directories distinguishes the deployed service from the project's.
    private static func isUnchanged(
        _ old: ServiceSpec, of plan: ProjectPlan, project: String, on ground: ProjectPlan.Ground
    ) -> Bool {
        var labelled: ServiceSpec = old
        labelled.labels[OriginLabel.compose] = project
        guard var deployed: ServiceSpec = ground.present.first(where: { $0.name == old.name }),
            let wanted: ServiceSpec = try? Validation.service(labelled)
        else { return false }
        deployed.imageDigest = nil
        deployed.mounts.removeAll { mount in
            ImageVolumes.made(mount, service: old.name, app: plan.app, formerly: ground.formerNames)
                && !wanted.mounts.contains { $0.target == mount.target }
        }
        for kind in FileKind.allCases {
            for place in deployed[kind].indices { deployed[kind][place].version = nil }
        }
        guard deployed.taskFields == wanted.taskFields else { return false }
        return plan.files.allSatisfy { file in
            guard file.kind == .config, old[.config].contains(where: { $0.name == file.name }) else { return true }
            guard let stored: String = ground.configs[file.name] else { return false }
            return file.isShared || stored == digest(file.content.bytes)
        }
    }
}

extension KeyFinding {
    /// `web: volumes[/data]: … (compose.yaml:7)`
    package var text: String {
        let name: Substring = file.split(separator: "/").last ?? ""
        return "\(service.map { "\($0): " } ?? "")\(key): \(message) (\(name):\(line))".printable
    }
}
