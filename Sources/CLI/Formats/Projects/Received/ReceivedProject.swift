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
        if job.origin == .archive { try ProjectArchive.unpack(job) }
        do {
            guard ObjectName.make(job.app.name) == job.app.name else {
                throw CLIError.usage(
                    "a Compose app cannot be named `\(job.app.name)`", hint: "use `\(ObjectName.make(job.app.name))`")
            }
            return job.origin == .composeFile ? try translateFile(job) : try translateFolder(job)
        } catch let error as CLIError {
            throw Problem(
                error.exit == .notFound ? .notFound : .invalidSpec, shown(error.message), hint: error.hint.map(shown))
        }
    }

    private static func translateFile(_ job: ProjectJob) throws(CLIError) -> ProjectTranslation {
        let files: LocalFiles = SentProject.files(
            try LocalFiles.real.read(job.upload), variables: job.env?.text, in: loneDirectory)
        var request: ComposeRequest = ComposeRequest(environment: job.variables, currentDirectory: loneDirectory)
        request.files = ["\(loneDirectory)/compose.yaml"]
        let project: Project = try load(request, files, job)
        let ground: ProjectPlan.Ground = ground(of: job, files, absent: loneDirectory)
        let release: ProjectRelease = try ProjectRelease(project, on: ground)
        for service in release.plan.services {
            for mount in service.mounts {
                guard case .bind(let path) = mount.source, path.hasBytePrefix(ConfinedFiles.root) else { continue }
                throw .usage(
                    "service `\(service.name)` mounts a relative path outside the project at `\(mount.target)`",
                    hint: "use a named volume, or an absolute path of the nodes")
            }
        }
        return try translation(of: release, project, on: ground)
    }

    private static func translateFolder(_ job: ProjectJob) throws -> ProjectTranslation {
        let folder: ProjectFolder = try ProjectFolder(job)
        var project: Project = try load(folder.request, folder.files, job)
        try folder.checkMounts(of: project, running: job.cluster.services)
        if job.origin == .archive { try checkRelativeMounts(of: project, in: folder, job) }
        if job.guardsVariables { try folder.checkVariables(of: project, running: job.cluster.services) }
        if let domain: String = job.previewDomain { project.adaptForPreview(domain: domain) }
        let bare: ProjectPlan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: false, files: folder.files))
        // An imported volume would keep the old files, while the source calls the commit deployed.
        if job.origin == .commit, let large: KeyFinding = bare.refused.first(where: { $0.remedy == .importVolume }) {
            throw CLIError.usage(
                "service `\(large.service ?? "")`: the directory of \(large.key) has too many or too large files for a bind mount",
                hint: "copy it into the image with a Dockerfile")
        }
        let builds: [ImageBuild] = try BuiltImages(folder: folder, job: job).name(bare, in: &project)
        let ground: ProjectPlan.Ground = ground(of: job, folder.files, absent: nil)
        var result: ProjectTranslation = try translation(
            of: try ProjectRelease(project, on: ground), project, on: ground)
        result.builds = builds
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
                ? String(decoding: path.utf8.dropFirst(above.utf8.count), as: UTF8.self) : "/"
        }
        let inner: FileAccess = folder.files.access
        let access: FileAccess = FileAccess(
            kind: { inner.kind(usual($0)) },
            read: { (path: String) throws(FileAccess.Failure) -> [UInt8] in try inner.read(usual(path)) })
        var request: ComposeRequest = folder.request
        (request.currentDirectory, request.files) = (above + request.currentDirectory, request.files.map { above + $0 })
        for service in try load(request, LocalFiles(access: access, list: { _, _ in nil }), job).services {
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

    private static func load(_ request: ComposeRequest, _ files: LocalFiles, _ job: ProjectJob) throws(CLIError)
        -> Project
    {
        var request: ComposeRequest = request
        request.profiles = job.profiles
        request.projectName = projectName(request, files, job)
        do { return try request.load(files.access) } catch { throw .faults(error) }
    }

    private static func ground(of job: ProjectJob, _ files: LocalFiles, absent: String?) -> ProjectPlan.Ground {
        var ground = ProjectPlan.Ground(
            isThisMachine: false, files: files, absent: absent, present: job.cluster.services)
        (ground.formerNames, ground.volumes) = (job.cluster.formerNames, job.cluster.volumes)
        (ground.copiesFiles, ground.configs) = (job.cluster.level >= .level6, job.cluster.configs)
        ground.level = job.cluster.level
        if job.origin == .archive { ground.uploaded = ConfinedFiles.root }
        return ground
    }

    private static func translation(of release: ProjectRelease, _ project: Project, on ground: ProjectPlan.Ground)
        throws(CLIError) -> ProjectTranslation
    {
        try release.check()
        var result: ProjectTranslation = ProjectTranslation(request: release.request)
        result.findings = (project.remarkFindings + release.plan.findings.map { .init($0) }).map { finding in
            var finding: ComposeCheckView.Finding = finding
            (finding.message, finding.file) = (shown(finding.message), finding.file.map(shown))
            return finding
        }
        let changed: [KeyFinding] = release.plan.findings.filter { $0.verdict == .changed }
        result.notes = (project.remarks.map(\.description) + changed.map(\.text)).map(shown)
        result.comparedConfigs = ProjectRelease.comparedConfigs(of: project, on: ground)
        return result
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
