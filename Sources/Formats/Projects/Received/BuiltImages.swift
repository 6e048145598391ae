// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import Dockerfiles
internal import FeatureAPI
internal import Model

/// Prepares the builds of a received project. Their images have the same names as with `hivemind up`.
struct BuiltImages: Sendable {
    let folder: ProjectFolder
    let job: ProjectJob

    /// - Returns: the builds, with the paths of the node.
    func builds(of project: inout Project, on ground: ProjectPlan.Ground) throws -> [ImageBuild] {
        let given: [ImageBuild] = BuildMapping(project, on: ground).builds
        let builds = job.previewDomain == nil ? given : renamedForPreview(given, in: &project)
        return try ImageBuild.merged(builds).map(located)
    }

    /// A branch must not replace the images of production, so a preview's images get names of their own.
    private func renamedForPreview(_ builds: [ImageBuild], in project: inout Project) -> [ImageBuild] {
        var result: [ImageBuild] = []
        var renamed: [(old: String, new: String)] = []
        for var build in builds {
            let users = project.services.indices.filter { index in
                let service = project.services[index]
                return (service.image ?? "\(project.name)-\(service.name)") == build.image
            }
            guard let first = users.first else { continue }
            for (old, new) in renamed { build.rename(image: old, to: new) }
            let name = "\(job.imagePrefix)\(ObjectName.make(project.services[first].name)):latest"
            renamed.append((build.image, name))
            (build.image, build.tags) = (name, [])
            result.append(build)
            for index in users {
                project.services[index].values.put("image", .text(name), at: project.services[index].place)
            }
        }
        return result
    }

    /// Replaces the paths of a build by those of the node.
    private func located(_ given: ImageBuild) throws -> ImageBuild {
        var build = given
        for (name, path) in given.contexts where ImageBuild.isDirectory(path) {
            build.contexts[name] = try directory(path, "build context `\(name)`")
        }
        guard !given.isRemote else { return build }
        build.context = try directory(given.context, "the build context")
        guard given.dockerfileText == nil else { return build }
        let usual = Dockerfile.defaultNames.map { "\(given.context)/\($0)" }
        let file = given.file ?? usual.first { folder.files.kind($0) == .file } ?? usual[0]
        build.file = try folder.requireInside(file, "the build")
        try folder.requireInside("\(file).dockerignore", "the build")
        guard folder.files.kind(file) == .file else {
            throw CLIError.usage("Dockerfile `\(file)` does not exist", hint: "check `build` in the Compose file")
        }
        return build
    }

    private func directory(_ path: String, _ user: String) throws -> String {
        let real = try folder.requireInside(path, user)
        guard folder.files.kind(path) == .directory else {
            throw CLIError.usage(
                "the build context `\(path)` does not exist", hint: "check `build` in the Compose file")
        }
        try folder.requireInside("\(path)/.dockerignore", "the build")
        return real
    }
}
