// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Dockerfiles
package import FeatureAPI
internal import Model

/// Translates the `build` keys of a project.
struct BuildMapping: Sendable {
    private static let ignored: [String: String] = [
        "cache_from": "ignored; the layers of earlier builds stay on the node",
        "cache_to": "ignored; the layers of earlier builds stay on the node",
        "entitlements": "ignored; steps run without privileges", "privileged": "ignored; steps run without privileges",
        "provenance": "ignored; the image has no attestations", "sbom": "ignored; the image has no attestations",
        "isolation": "ignored; it applies only to Windows",
        "no_cache_filter": "all stages are built without the cache",
        "ssh": "only `hivemind up` with a builder on this machine can use SSH keys; the cluster has none",
    ]

    /// An image comes before those that use it as a context.
    private(set) var builds: [ImageBuild] = []
    private(set) var findings: [KeyFinding] = []
    private var visited: Set<String> = []
    private let project: Project
    private let ground: ProjectPlan.Ground
    private var files: LocalFiles { ground.files }

    init(_ project: Project, on ground: ProjectPlan.Ground) {
        (self.project, self.ground) = (project, ground)
        for service in project.services { add(service, users: []) }
    }

    /// The builds of some images, and those that they use as a context.
    static func needed(for images: Set<String>, among builds: [ImageBuild]) -> [ImageBuild] {
        var images: Set<String> = images
        for build in builds.reversed() where images.contains(build.image) {
            images.formUnion(build.contextImages.values)
        }
        return builds.filter { images.contains($0.image) }
    }

    private func image(of service: Project.Service) -> String { service.image ?? "\(project.name)-\(service.name)" }

    private mutating func say(
        _ verdict: KeyFinding.Verdict, _ key: String, _ message: String, _ service: Project.Service
    ) {
        findings.append(KeyFinding(verdict, service.name, "build.\(key)", message, at: service.place(of: "build")))
    }

    /// - Parameter users: the services that wait for this one's image.
    private mutating func add(_ service: Project.Service, users: [String]) {
        guard let given = service.build, visited.insert(service.name).inserted else { return }
        let values: Mapping = given.values
        var build: ImageBuild = ImageBuild(
            image: image(of: service), context: given.context, target: given.target,
            arguments: given.arguments.map { argument in
                argument.value.map { "\(argument.name)=\($0)" } ?? argument.name
            },
            labels: (values["labels"]?.map?.entries ?? []).map { "\($0.key)=\($0.value.text ?? "")" },
            isWithoutCache: values["no_cache"]?.bool == true || values["no_cache_filter"] != nil,
            pulls: values["pull"]?.bool == true, tags: given.tags.filter { $0 != image(of: service) })
        build.file = given.dockerfile.map { $0.hasPrefix("/") || build.isRemote ? $0 : "\(given.context)/\($0)" }
        build.dockerfileText = given.inlineDockerfile
        if project.keepsSettings { addDeclaredArguments(to: &build, service) }
        addLimits(values, to: &build, service)
        addSecrets(values, to: &build, service)
        for (name, value) in values["additional_contexts"]?.map?.entries ?? [] {
            build.contexts[name] = context(value.text ?? "", of: service, users: users + [service.name])
        }
        let own: String = "\(ImagePlatform.own.os)/\(ImagePlatform.own.architecture)"
        if given.platforms.contains(where: { $0 != own && !$0.hasPrefix("\(own)/") }) {
            say(.changed, "platforms", "the image is built only for the builder's own platform", service)
        }
        for key in values.keys where values[key]?.bool != false {
            if let message = Self.ignored[key] { say(.changed, key, message, service) }
        }
        if !builds.contains(build) { builds.append(build) }
    }

    /// No file can pass build arguments to a lone Dockerfile, so each `ARG` gets the app's variable of that name.
    private mutating func addDeclaredArguments(to build: inout ImageBuild, _ service: Project.Service) {
        var values: [String: String] = ground.keptService(service.name)?.environment ?? [:]
        for name in ground.clearedVariables { values[name] = nil }
        for variable in service.environment { values[variable.name] = variable.value }
        // The build reports a Dockerfile that cannot be read.
        let text: String = String(decoding: build.file.flatMap { try? files.read($0) } ?? [], as: UTF8.self)
        for name in Dockerfile.arguments(in: text) {
            guard let value: String = values[name] else { continue }
            if value == HiddenValues.placeholder {
                say(.refused, "args", "this token cannot read `\(name)`; pass it with --env-file", service)
            }
            build.arguments.append("\(name)=\(value)")
        }
    }

    private mutating func context(_ text: String, of service: Project.Service, users: [String]) -> String? {
        guard text.hasBytePrefix("service:") else { return text }
        let name: String = String(text.dropFirst("service:".count))
        guard let other = project.services.first(where: { $0.name == name }), !users.contains(name), users.count < 32
        else {
            let fault: String = "service `\(name)` is not active, or its image depends on this one"
            say(.refused, "additional_contexts", fault, service)
            return nil
        }
        add(other, users: users)
        return ImageBuild.imageScheme + image(of: other)
    }

    private mutating func addLimits(_ values: Mapping, to build: inout ImageBuild, _ service: Project.Service) {
        build.sharedMemoryBytes = values["shm_size"]?.text.flatMap { Int64($0) }.flatMap { $0 > 0 ? $0 : nil }
        for (name, limit) in values["ulimits"]?.map?.entries ?? [] {
            let soft: Int = limit.integer ?? limit["soft"]?.integer ?? 0
            build.ulimits.append("\(name)=\(soft):\(limit["hard"]?.integer ?? soft)")
        }
        for entry in values["extra_hosts"]?.list?.compactMap(\.text) ?? [] {
            if entry.hasByteSuffix("host-gateway") {
                say(.changed, "extra_hosts", "`\(entry)` is ignored; a build has no gateway to the node", service)
            } else {
                build.extraHosts.append(entry.replacingBytes("=", with: ":"))
            }
        }
        switch values["network"]?.text {
        case nil, "default": break
        case "none": build.network = "none"
        default: say(.changed, "network", "steps use the network of the build's job", service)
        }
    }

    private mutating func addSecrets(_ values: Mapping, to build: inout ImageBuild, _ service: Project.Service) {
        let keys: [Mapping.Entry] = values["ssh"]?.map?.entries ?? []
        build.ssh = keys.map { key, path in path.text.flatMap { $0.isEmpty ? nil : "\(key)=\($0)" } ?? key }
        build.ssh += (values["ssh"]?.list ?? []).compactMap(\.text)
        for use in values["secrets"]?.list ?? [] {
            let name: String = use["source"]?.text ?? ""
            let content = project.secrets.first(where: { $0.name == name })?.content
            let bytes: [UInt8]? =
                switch content {
                case .file(let path)?: try? files.read(path)
                case .variable(_, let text?)?, .text(let text)?: Array(text.utf8)
                default: nil
                }
            guard let bytes else {
                let fix: String =
                    "give it a `file` that is in the project, or `environment: NAME` and set that variable"
                // As in Docker, an unset variable stands for an optional secret.
                var isOptional: Bool = ground.skipsBuilds
                if case .variable? = content { isOptional = true }
                say(isOptional ? .changed : .refused, "secrets", "the build does not get `\(name)`; \(fix)", service)
                continue
            }
            build.secrets[use["target"]?.text?.replacingBytes("/run/secrets/", with: "") ?? name] = SecretBytes(bytes)
        }
    }
}

extension ImageBuild {
    /// Joins the builds that differ only in their names, so that their services get one image.
    package static func merged(_ builds: [ImageBuild]) -> [ImageBuild] {
        var result: [ImageBuild] = []
        for build in builds {
            let same = result.firstIndex { earlier in
                var renamed = build
                (renamed.image, renamed.tags) = (earlier.image, earlier.tags)
                return renamed == earlier && earlier.tags.count + build.names.count <= 64
            }
            if let same {
                let known = result[same].names
                result[same].tags += build.names.filter { !known.contains($0) }
            } else {
                result.append(build)
            }
        }
        return result
    }
}
