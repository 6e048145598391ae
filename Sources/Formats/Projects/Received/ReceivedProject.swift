// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import Compose
package import FeatureAPI
internal import Model

/// Translates a project that the daemon has received, as an upload or from git. Only the runner's children call it.
package enum ReceivedProject {
    /// A Compose file that came alone is placed this deep, so that a path with `..` cannot pass for a path of the node.
    private static let loneDirectory: String = String(repeating: ConfinedFiles.root, count: 32)

    /// - Throws: a `Problem` with the message that `hivemind up` prints for the same project.
    package static func translate(_ job: ProjectJob) throws -> ProjectTranslation {
        var inputs: ProjectInputs = ProjectInputs()
        var result: ProjectTranslation
        do { result = try translate(job, &inputs) } catch let problem as Problem where job.isReview {
            result = ProjectTranslation(request: PutAppRequest(services: []))
            result.problem = problem
        }
        result.request.project?.domains = job.domains
        // An edit keeps the bind mounts, and the cluster's backups need to know which of them are in the project.
        if let kept = job.kept { result.request.project?.directory = kept.directory }
        if job.origin == .commit || job.kept?.hidesVariables == true { result.request.project?.hidesVariables = true }
        inputs.faults = inputs.faults.prefix(100).map(shown)
        if job.isReview { result.inputs = inputs }
        return result
    }

    private static func translate(_ job: ProjectJob, _ inputs: inout ProjectInputs) throws -> ProjectTranslation {
        let archive: UnpackedArchive? = job.origin == .archive ? try ProjectArchive.unpack(job) : nil
        do {
            guard ObjectName.make(job.app.name) == job.app.name else {
                throw CLIError.usage(
                    "a Compose app cannot be named `\(job.app.name)`", hint: "use `\(ObjectName.make(job.app.name))`")
            }
            return switch job.origin {
            case .composeFile: try translateFile(job, &inputs)
            case .edit: try translateEdit(job, &inputs)
            case .archive, .commit: try translateFolder(job, archive, &inputs)
            }
        } catch let error as CLIError {
            throw Problem(
                error.exit == .notFound ? .notFound : .invalidSpec, shown(error.message), hint: error.hint.map(shown))
        }
    }

    private static func translateFile(_ job: ProjectJob, _ inputs: inout ProjectInputs) throws -> ProjectTranslation {
        let files: LocalFiles = SentProject.files(
            try LocalFiles.real.read(job.upload), variables: job.env?.text, in: loneDirectory)
        var request: ComposeRequest = ComposeRequest(environment: job.variables, currentDirectory: loneDirectory)
        request.files = ["\(loneDirectory)/compose.yaml"]
        let ground: ProjectPlan.Ground = ground(of: job, files, absent: loneDirectory)
        return try translateAlone(try read(request, files, job, &inputs), on: ground, &inputs)
    }

    private static func translateEdit(_ job: ProjectJob, _ inputs: inout ProjectInputs) throws -> ProjectTranslation {
        guard let kept: KeptProject = job.kept, let edit: KeptProject = job.edit else {
            throw Problem(.internal, "the edit has no project")
        }
        let (before, after) = (kept.restored(in: loneDirectory), edit.restored(in: loneDirectory))
        let old: Project
        do { old = try named(before.request, before.files, job).load(before.files.access) } catch {
            throw CLIError.faults(error, hint: "the kept files cannot be read again; deploy the project's folder")
        }
        var ground: ProjectPlan.Ground = ground(of: job, after.files, absent: loneDirectory)
        ground.deployed = DeployedParts(of: old, on: ground)
        var loaded: RecordedProject = try read(after.request, after.files, job, &inputs, deployed: ground.deployed)
        try DeployedParts.reuseImages(in: &loaded.project, of: old, running: job.cluster.services)
        if loaded.project.keepsSettings {
            var former: Project = old
            try former.add(domains: kept.domains)
            try DeployedParts.reuseImages(in: &former, of: old, running: job.cluster.services)
            ground.deployed.loneService = ProjectPlan(former, on: ground).services.first
            ground.setVariables = job.variables
        }
        let builders: [String] = old.services.filter { $0.build != nil }.map { ObjectName.make($0.name) }
        let built: Set<String> = Set(job.cluster.services.filter { builders.contains($0.name) }.map(\.image))
        return try translateAlone(loaded, on: ground, keeping: built, &inputs)
    }

    /// For a project that came without its directory.
    private static func translateAlone(
        _ loaded: RecordedProject, on ground: ProjectPlan.Ground, keeping images: Set<String> = [],
        _ inputs: inout ProjectInputs
    ) throws(CLIError) -> ProjectTranslation {
        var release: ProjectRelease = try ProjectRelease(loaded.project, on: ground)
        release.keepRunning(images, on: ground)
        for service in release.plan.services {
            for mount in service.mounts {
                guard case .bind(let path) = mount.source, path.hasBytePrefix(ConfinedFiles.root) else { continue }
                throw .usage(
                    "service `\(service.name)` mounts a relative path outside the project at `\(mount.target)`",
                    hint: "use a named volume, or an absolute path of the nodes")
            }
        }
        return try translation(of: release, loaded, on: ground, &inputs)
    }

    private static func translateFolder(_ job: ProjectJob, _ archive: UnpackedArchive?, _ inputs: inout ProjectInputs)
        throws -> ProjectTranslation
    {
        let folder: ProjectFolder = try ProjectFolder(job)
        var loaded: RecordedProject = try read(folder.request, folder.files, job, &inputs)
        var project: Project = loaded.project
        try folder.checkMounts(of: project, running: job.cluster.services)
        if job.origin == .archive { try checkRelativeMounts(of: project, in: folder, job) }
        if let domain: String = job.previewDomain { project.adaptForPreview(domain: domain) }
        let bare: ProjectPlan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: false, files: folder.files))
        // An imported volume would keep the old files, while the source calls the commit deployed.
        if job.origin == .commit, let large: KeyFinding = bare.refused.first(where: { $0.remedy == .importVolume }) {
            throw CLIError.usage(
                "service `\(large.service ?? "")`: the directory of \(large.key) has too many or too large files for a bind mount",
                hint: "copy it into the image with a Dockerfile")
        }
        let ground: ProjectPlan.Ground = ground(of: job, folder.files, absent: nil)
        let builds: [ImageBuild] = try BuiltImages(folder: folder, job: job).builds(of: &project, on: ground)
        loaded.project = project
        var result: ProjectTranslation = try translation(
            of: try ProjectRelease(project, on: ground), loaded, on: ground, &inputs)
        // The file of a preview has the ports and domains of production.
        if job.previewDomain != nil { result.request.project = nil }
        (result.builds, result.filesDigest) = (builds, archive?.digest)
        var notes: [String] = job.notes + (archive?.notes ?? [])
        if project.isLoneDockerfile, project.routedAddresses.isEmpty, job.cluster.services.isEmpty {
            notes.append(LoneDockerfile.note(app: job.app.name))
        }
        result.notes = notes + result.notes
        result.findings =
            notes.map { ComposeCheckView.Finding(.changed, service: nil, key: "", $0, file: nil) } + result.findings
        return result
    }

    /// Both `../data` and `/data` resolve to `/data` at the folder's usual place, so this loads it again at a deep one.
    private static func checkRelativeMounts(of project: Project, in folder: ProjectFolder, _ job: ProjectJob)
        throws(CLIError)
    {
        func sources(_ service: Project.Service) -> [String] {
            service.mounts.filter { $0.kind == .bind }.compactMap(\.source).map(PathText.clean)
        }
        guard project.services.flatMap(sources).contains(where: folder.mayMountFromNode) else { return }
        let above: String = String(loneDirectory.dropLast(ConfinedFiles.root.count))
        @Sendable func usual(_ path: String) -> String {
            "\(path)/".hasBytePrefix("\(loneDirectory)/")
                ? String(utf8: path.utf8.dropFirst(above.utf8.count)) : "/"
        }
        let inner: FileAccess = folder.files.access
        let access: FileAccess = FileAccess(
            kind: { inner.kind(usual($0)) },
            read: { (path: String) throws(FileAccess.Failure) -> [UInt8] in try inner.read(usual(path)) })
        var request: ComposeRequest = folder.request
        (request.currentDirectory, request.files) = (above + request.currentDirectory, request.files.map { above + $0 })
        let deep: Project
        do { deep = try named(request, LocalFiles(access: access, list: { _, _ in nil }), job).load(access) } catch {
            throw .faults(error)
        }
        for service in deep.services {
            for path in sources(service) where !folder.mayMountFromNode(path) && usual(path) == "/" {
                throw .usage(
                    "a bind mount of service `\(service.name)` uses `\(path)`, which is outside the archive",
                    hint: "add the files to the archive, or use a named volume or an absolute path of the nodes")
            }
        }
    }

    /// The projects `my_shop` and `my-shop` both have the app name `my-shop`. Another spelling than that of
    /// `hivemind up` would restart every task, and `up` would then reject the app as another project's.
    private static func projectName(_ request: ComposeRequest, _ files: LocalFiles, _ job: ProjectJob) -> String {
        func fits(_ name: String) -> Bool { name.replacingBytes("_", with: "-") == job.app.name }
        guard job.app.name.containsBytes("-") else { return job.app.name }
        if let deployed = job.cluster.services.compactMap({ $0.labels[OriginLabel.compose] }).first(where: fits) {
            return deployed
        }
        // The load that follows reports the faults of the file.
        guard let own: String = try? request.load(files.access).name, fits(own) else { return job.app.name }
        return own
    }

    private static func named(_ request: ComposeRequest, _ files: LocalFiles, _ job: ProjectJob) -> ComposeRequest {
        var request: ComposeRequest = request
        request.profiles += job.profiles
        request.environmentName = job.environmentName
        request.projectName = projectName(request, files, job)
        return request
    }

    /// Loads the project, and adds the job's domains.
    private static func read(
        _ request: ComposeRequest, _ files: LocalFiles, _ job: ProjectJob, _ inputs: inout ProjectInputs,
        deployed: DeployedParts = DeployedParts()
    ) throws -> RecordedProject {
        var loaded: RecordedProject
        do { loaded = try RecordedProject(named(request, files, job), files.access, origin: job.label) } catch {
            inputs.note(error.uses)
            inputs.faults = error.faults.map { ComposeCheckView.Finding($0) }
            throw CLIError.faults(error)
        }
        inputs.note(loaded.project, deployed: deployed)
        try loaded.project.add(domains: job.domains)
        inputs.domains = loaded.project.routedAddresses.map(\.description)
        return loaded
    }

    private static func ground(of job: ProjectJob, _ files: LocalFiles, absent: String?) -> ProjectPlan.Ground {
        var ground = ProjectPlan.Ground(
            isThisMachine: false, files: files, absent: absent, present: job.cluster.services)
        (ground.formerNames, ground.volumes) = (job.cluster.formerNames, job.cluster.volumes)
        ground.configs = job.cluster.configs
        (ground.level, ground.clearedVariables) = (job.cluster.level, job.clearedVariables)
        if job.origin == .archive { ground.uploaded = ConfinedFiles.root }
        ground.usesStoredSecrets = job.origin == .archive || job.origin == .commit
        return ground
    }

    private static func translation(
        of release: ProjectRelease, _ loaded: RecordedProject, on ground: ProjectPlan.Ground,
        _ inputs: inout ProjectInputs
    ) throws(CLIError) -> ProjectTranslation {
        let project: Project = loaded.project
        inputs.faults = release.plan.refused.map { ComposeCheckView.Finding($0) }
        try release.check()
        var result: ProjectTranslation = ProjectTranslation(request: release.request)
        result.request.project = loaded.kept
        result.findings = (project.remarkFindings + release.plan.findings.map { .init($0) }).map(shown)
        let changed: [KeyFinding] = release.plan.findings.filter { $0.verdict == .changed }
        result.notes = (project.remarks.map(\.description) + changed.map(\.text)).map(shown)
        result.comparedConfigs = ProjectRelease.comparedConfigs(of: project, on: ground)
        return result
    }

    private static func shown(_ finding: ComposeCheckView.Finding) -> ComposeCheckView.Finding {
        var finding: ComposeCheckView.Finding = finding
        (finding.message, finding.file) = (shown(finding.message), finding.file.map(shown))
        return finding
    }

    private static func shown(_ text: String) -> String {
        let root: String = ConfinedFiles.root
        var text: String = text.replacingBytes(loneDirectory, with: root)
        for depth in stride(from: 31, to: 1, by: -1) where text.containsBytes(root + root) {
            let above: String = String(repeating: "/..", count: 32 - depth)
            text = text.replacingBytes(String(repeating: root, count: depth), with: root + above)
        }
        return ConfinedFiles.relative(text)
    }
}
