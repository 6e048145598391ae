// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Crypto
internal import Dockerfiles
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Names each built image after its inputs, so that a deploy rebuilds and restarts only the services that it changes.
struct BuiltImages: Sendable {
    let folder: ProjectFolder
    let job: ProjectJob

    /// Gives the project's services the new names.
    /// - Returns: the builds, with the paths of the node.
    func name(_ plan: ProjectPlan, in project: inout Project) throws -> [ImageBuild] {
        var builds: [ImageBuild] = []
        var renamed: [(old: String, new: String)] = []
        for var build in plan.builds {
            let users: [Int] = project.services.indices.filter { index in
                let service: Project.Service = project.services[index]
                return (service.image ?? "\(project.name)-\(service.name)") == build.image
            }
            guard let first: Int = users.first else { continue }
            for (old, new) in renamed { build.rename(image: old, to: new) }
            // An argument without a value would come from the node's environment.
            build.arguments.removeAll { !$0.contains("=") }
            let isAlwaysBuilt: Bool =
                build.isWithoutCache || build.pulls || build.isRemote || plan.rebuilt.contains(build.image)
            let inputs = try digest(of: &build, revision: isAlwaysBuilt ? job.revision : "")
            let hasSecrets = plan.services.contains { $0.image == build.image && !$0[.secret].isEmpty }
            let name = imageName(of: project.services[first].name, inputs: inputs, hasSecrets: hasSecrets)
            renamed.append((build.image, name))
            (build.image, build.tags) = (name, [])
            builds.append(build)
            for index in users {
                let place: Place = project.services[index].place
                project.services[index].values.put("image", .text(name), at: place)
                project.services[index].values.put("pull_policy", .text("never"), at: place)
            }
        }
        return builds
    }

    /// Only callers that share a build cache get the same name.
    private func imageName(of service: String, inputs: String, hasSecrets: Bool) -> String {
        let repository = "\(job.imagePrefix)\(ObjectName.make(service))"
        // An upgrade restarts nothing, so a running image keeps its older name until it would get its first secret.
        let older = "\(repository):\(inputs.prefix(16))"
        let isRunning = job.cluster.services.contains { $0.image == older && (!hasSecrets || !$0[.secret].isEmpty) }
        if job.keepsOlderImages, isRunning { return older }
        let tag = Hexadecimal.text(SHA256.hash(data: Data("\(inputs) \(job.cacheKey)".utf8)))
        return "\(repository):\(tag.prefix(16))"
    }

    /// Hashes the options and files of a build, and replaces its paths by those of the node.
    private func digest(of build: inout ImageBuild, revision: String) throws -> String {
        var options: ImageBuild = build
        // Everybody can see the name, so it must not depend on a secret. Docker's cache ignores secrets too.
        (options.image, options.tags, options.secrets) = (revision, [], [:])
        var hash: SHA256 = SHA256()
        hash.update(data: try JSON.encodeExact(options))
        for (name, path) in build.contexts.sorted(by: { $0.key < $1.key }) where ImageBuild.isDirectory(path) {
            let real: String = try folder.requireInside(path, "build context `\(name)`")
            try Self.add("", in: real, ignoring: try rules(in: ["\(path)/.dockerignore"], &hash), to: &hash)
            build.contexts[name] = real
        }
        guard !build.isRemote else { return Hexadecimal.text(hash.finalize()) }
        let context: String = try folder.requireInside(build.context, "the build context")
        var ignoreFiles: [String] = ["\(build.context)/.dockerignore"]
        var dockerfile = build.dockerfileText ?? ""
        if build.dockerfileText == nil {
            let usual: [String] = Dockerfile.defaultNames.map { "\(build.context)/\($0)" }
            let file: String = build.file ?? usual.first { folder.files.kind($0) == .file } ?? usual[0]
            build.file = try folder.requireInside(file, "the build")
            guard folder.files.kind(file) == .file else {
                throw CLIError.usage("Dockerfile `\(file)` does not exist", hint: "check `build` in the Compose file")
            }
            let bytes = try folder.files.read(file)
            hash.update(data: Data(bytes))
            dockerfile = String(decoding: bytes, as: UTF8.self)
            ignoreFiles.insert("\(file).dockerignore", at: 0)
        }
        // The image that 0.4.0 built from the same inputs may have such a step from an earlier build.
        if Dockerfile.hasUncacheableStep(dockerfile) { hash.update(data: Data("uncached steps\0".utf8)) }
        try Self.add("", in: context, ignoring: try rules(in: ignoreFiles, &hash), to: &hash)
        build.context = context
        return Hexadecimal.text(hash.finalize())
    }

    /// Those of the first file that exists.
    private func rules(in paths: [String], _ hash: inout SHA256) throws -> IgnoreRules {
        for path in paths { try folder.requireInside(path, "the build") }
        let bytes: [UInt8] = try paths.first { folder.files.kind($0) == .file }.map { try folder.files.read($0) } ?? []
        let rules: IgnoreRules = IgnoreRules(String(decoding: bytes, as: UTF8.self))
        hash.update(data: try JSON.encodeExact(rules.patterns))
        return rules
    }

    /// Hashes a tree without following its links.
    /// - Parameter path: relative to the context.
    private static func add(_ path: String, in context: String, ignoring rules: IgnoreRules, to hash: inout SHA256)
        throws
    {
        let full: String = "\(context)/\(path)"
        var info = stat()
        guard lstat(full, &info) == 0 else {
            throw CLIError.usage(
                path.isEmpty ? "a build context does not exist" : "cannot read `\(path)` in a build context",
                hint: "check `build` in the Compose file")
        }
        let isDirectory: Bool = info.st_mode & S_IFMT == S_IFDIR
        guard path.isEmpty || !rules.excludes(path) || isDirectory && rules.mayInclude(below: path) else { return }
        hash.update(data: Data("\(path)\0".utf8))
        if isDirectory {
            hash.update(data: Data("directory\0".utf8))
            for name in try FileManager.default.contentsOfDirectory(atPath: full).sorted() {
                try add(path.isEmpty ? name : "\(path)/\(name)", in: context, ignoring: rules, to: &hash)
            }
        } else if info.st_mode & S_IFMT == S_IFLNK {
            hash.update(data: Data("link \(try FileManager.default.destinationOfSymbolicLink(atPath: full))\0".utf8))
        } else {
            hash.update(data: Data("file \(info.st_mode & S_IXUSR) \(info.st_size)\0".utf8))
            if info.st_size > 0 { hash.update(data: try Data(contentsOf: URL(filePath: full), options: .alwaysMapped)) }
        }
    }
}
