// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Crypto
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Projects

/// The files of a commit. Its Compose file can read neither other files of the node nor the node's environment.
struct Checkout: Sendable {
    static let timeZoneFiles: [String] = ["/etc/localtime", "/etc/timezone"]
    private static let composeNames: [String] = [
        "compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml",
    ]

    let files: LocalFiles
    private let job: CommitJob
    private var request: ComposeRequest

    init(_ job: CommitJob) throws {
        self.job = job
        let path: String = PathText.clean("\(job.checkout)/\(job.path ?? ".")")
        let isFile: Bool = LocalFiles.real.kind(path) == .file
        guard LocalFiles.isInside(path, job.checkout),
            isFile || Self.composeNames.contains(where: { LocalFiles.real.kind("\(path)/\($0)") == .file })
        else {
            throw CLIError.usage(
                "the repository has no Compose file at `\(job.path ?? ".")`",
                hint: Self.findComposeFile(in: job.checkout).map { "the repository has `\($0)`; choose it with --path" }
                    ?? "commit a compose.yaml, or name the file or its directory with --path")
        }
        let directory: String = isFile ? PathText.directory(of: path) : path
        files = .confined(to: job.checkout, appended: job.env.map { ["\(directory)/.env": $0.text] } ?? [:])
        var variables: [String: String] = ["HIVEMIND_GIT_COMMIT": job.commit, "HIVEMIND_GIT_BRANCH": job.branch]
        variables["HIVEMIND_PREVIEW_DOMAIN"] = job.previewDomain
        request = ComposeRequest(environment: variables, currentDirectory: directory)
        request.projectName = job.app.name
        if isFile { request.files = [path] }
    }

    /// Searches the entries nearest to the root, for a hint.
    private static func findComposeFile(in root: String) -> String? {
        var queue: ArraySlice<String> = [""]
        for _ in 0..<1_000 {
            guard let prefix: String = queue.popFirst() else { break }
            guard LocalFiles.isInside(PathText.clean("\(root)/\(prefix)"), root),
                let names: [String] = try? FileManager.default.contentsOfDirectory(atPath: "\(root)/\(prefix)")
            else { continue }
            if let name: String = composeNames.first(where: { names.contains($0) }) { return prefix + name }
            queue += names.sorted().prefix(100).map { "\(prefix)\($0)/" }
        }
        return nil
    }

    func load() throws(CLIError) -> Project {
        guard ObjectName.make(job.app.name) == job.app.name else {
            throw .usage(
                "a Compose app cannot be named `\(job.app.name)`", hint: "use `\(ObjectName.make(job.app.name))`")
        }
        do { return try request.load(files.access) } catch { throw .faults(error) }
    }

    /// An app that was deployed with `up` often has passwords from a `.env` file that is not in git.
    func checkVariables(of project: Project, running: [ServiceSpec]) throws(CLIError) {
        let unset: Remark? = project.remarks.first { $0.code == .unsetVariable }
        for service in project.services {
            let old: [String: String] = running.first { $0.name == ObjectName.make(service.name) }?.environment ?? [:]
            for variable in service.environment where unset != nil || variable.value == nil {
                guard (variable.value ?? "").utf8.count < old[variable.name, default: ""].utf8.count else { continue }
                throw .usage(
                    "service `\(service.name)` would lose its value of `\(variable.name)`"
                        + (unset.map { ": \($0.message)" } ?? ""),
                    hint: "set all variables, also empty ones: hivemind app source set \(job.app.name) --env-file .env")
            }
        }
    }

    func checkMounts(of project: Project, running: [ServiceSpec]) throws {
        for volume in project.volumes where ["none", "bind"].contains(volume.driverOptions["type"] ?? "none") {
            if let device = volume.driverOptions["device"] {
                try requireInside(PathText.absolute(device, from: project.directory), "volume `\(volume.name)`")
            }
        }
        for service in project.services {
            let mounts: [MountSpec] = running.first { $0.name == ObjectName.make(service.name) }?.mounts ?? []
            for mount in service.mounts where mount.kind == .bind {
                // `up` never mounts the node's own Docker socket.
                guard let source = mount.source, !Self.timeZoneFiles.contains(source), !source.hasSuffix("/docker.sock")
                else { continue }
                try requireInside(source, "a bind mount of service `\(service.name)`")
                guard !mount.isReadOnly, files.kind(source) != .file,
                    case .bind(let path)? = mounts.first(where: { $0.target == mount.target })?.source
                else { continue }
                throw CLIError.usage(
                    "service `\(service.name)` would lose access to its data in `\(path)` on the node",
                    hint:
                        "copy the data with `hivemind volume import` and mount that volume, or add `:ro` if the files are in git"
                )
            }
        }
    }

    /// Names each built image after its inputs, so that a commit rebuilds and restarts only the services that it changes.
    func nameImages(in project: inout Project) throws -> [ImageBuild] {
        let plan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: false, files: files))
        // `up` would keep mounting the old files.
        if let large: KeyFinding = plan.refused.first(where: { $0.remedy == .importVolume }) {
            throw CLIError.usage(
                "service `\(large.service ?? "")`: the directory of \(large.key) has too many or too large files for a bind mount",
                hint: "copy it into the image with a Dockerfile")
        }
        var builds: [ImageBuild] = []
        for var build in plan.builds {
            let users: [Int] = project.services.indices.filter { index in
                let service: Project.Service = project.services[index]
                return (service.image ?? "\(project.name)-\(service.name)") == build.image
            }
            // `up` rejects an inline Dockerfile.
            guard let first: Int = users.first, project.services[first].build?.inlineDockerfile == nil else { continue }
            let file: String = try dockerfile(of: build)
            // An argument without a value would come from the node's environment.
            build.arguments.removeAll { !$0.contains("=") }
            let isAlwaysBuilt: Bool = build.isWithoutCache || build.pulls || plan.rebuilt.contains(build.image)
            var hash = SHA256()
            hash.update(
                data: try JSON.encodeExact([build.target ?? "", isAlwaysBuilt ? job.commit : ""] + build.arguments))
            hash.update(data: Data(try files.read(file)))
            try Self.add("", in: build.context, ignoring: try ignored(in: build.context, dockerfile: file), to: &hash)
            let tag: Substring = Hexadecimal.text(hash.finalize()).prefix(16)
            build.image = "\(job.imagePrefix)\(ObjectName.make(project.services[first].name)):\(tag)"
            (build.file, build.tags) = (file, [])
            builds.append(build)
            for index in users {
                let place: Place = project.services[index].place
                project.services[index].values.put("image", .text(build.image), at: place)
                project.services[index].values.put("pull_policy", .text("never"), at: place)
            }
        }
        return builds
    }

    private func dockerfile(of build: ImageBuild) throws -> String {
        try requireInside(build.context, "the build context")
        let file: String = build.file ?? "\(build.context)/Dockerfile"
        for path in [file] + [".dockerignore", ".containerignore"].flatMap({ ["\(build.context)/\($0)", file + $0] }) {
            try requireInside(path, "the build")
        }
        // Buildah passes such a file through the C preprocessor, whose #include reads any file.
        guard !file.hasByteSuffix(".in") else {
            throw CLIError.usage("the name of Dockerfile `\(file)` must not end in .in", hint: "rename it")
        }
        return file
    }

    private func requireInside(_ path: String, _ user: String) throws(CLIError) {
        guard !LocalFiles.isInside(path, job.checkout) else { return }
        throw .usage(
            "\(user) uses `\(path)`, which is outside the repository",
            hint: "commit the files, or use a named volume, a secret or a config")
    }

    /// The patterns of `.dockerignore` that certainly apply. A pattern that is left out only causes an extra build.
    private func ignored(in context: String, dockerfile: String) throws -> [String] {
        let path: String = "\(context)/.dockerignore"
        let others: [String] = [
            "\(context)/.containerignore", "\(dockerfile).dockerignore", "\(dockerfile).containerignore",
        ]
        guard files.kind(path) == .file, others.allSatisfy({ files.kind($0) == .missing }) else { return [] }
        let text = String(decoding: try files.read(path), as: UTF8.self)
        guard !text.containsBytes("!") else { return [] }
        return text.splitBytes(at: "\n").filter { !$0.contains { "#[\\ ".contains($0) } }.map {
            "/" + $0.splitBytes(at: "/").joined(separator: "/")
        }
    }

    /// Hashes a tree without following its links.
    private static func add(_ below: String, in context: String, ignoring patterns: [String], to hash: inout SHA256)
        throws
    {
        let path: String = context + (below.isEmpty ? "/" : below)
        var info = stat()
        guard lstat(path, &info) == 0 else {
            throw CLIError.usage("cannot read `\(path)` in the build context", hint: "check `build.context`")
        }
        switch info.st_mode & S_IFMT {
        case S_IFDIR:
            let names: [String] = try FileManager.default.contentsOfDirectory(atPath: path).sorted().filter { name in
                !patterns.contains { fnmatch($0, "\(below)/\(name)", FNM_PATHNAME) == 0 }
            }
            hash.update(data: try JSON.encodeExact(names))
            for name in names { try add("\(below)/\(name)", in: context, ignoring: patterns, to: &hash) }
        case S_IFLNK:
            hash.update(data: Data("link \(try FileManager.default.destinationOfSymbolicLink(atPath: path))\0".utf8))
        default:
            hash.update(data: Data("file \(info.st_mode & S_IXUSR) \(info.st_size)\0".utf8))
            if info.st_size > 0 { hash.update(data: try Data(contentsOf: URL(filePath: path), options: .alwaysMapped)) }
        }
    }
}
