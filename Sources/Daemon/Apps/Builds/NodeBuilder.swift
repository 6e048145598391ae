// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import Dockerfiles
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// Builds with a program of the node, without a job and its limits. The node's administrator must ask for that.
extension Builder {
    /// Nil for the builder that runs in a job. `buildah` is another name for that one.
    static var nodeProgram: String? {
        ProcessInfo.processInfo.environment["HIVEMIND_BUILDER"].flatMap { ["", "buildah"].contains($0) ? nil : $0 }
    }

    func buildOnNode(_ request: BuildRequest, with program: String, in directory: BuildDirectory, log: BuildLog)
        async throws -> [ImageSummary]
    {
        let build: ImageBuild = request.build
        let text: String = build.dockerfileText ?? (build.isRemote ? nil : build.file.flatMap(BuildxRun.text)) ?? ""
        // The program has its own image store, and would not find a base image that was imported into the cluster.
        let names: [String] = program == "buildctl" ? [] : Dockerfile.images(in: text, arguments: build.argumentValues)
        var settings: [String: String] = ["HIVEMIND_BUILDER": program]
        for name in (names + build.contextImages.values).prefix(64) {
            // The program pulls an image that the cluster lacks.
            guard let base = try? await ImageLibrary(backend).baseImage(name, for: request.terms, pull: .never) else {
                continue
            }
            let archive: String = "\(directory.path)/base.tar"
            let file: ArchiveFile = try ArchiveFile(archive, leaving: 0)
            try await ImageLibrary(backend).archive(of: [base.storedName]).forEachPiece { try file.append($0) }
            try await directory.run([program, "load", "-i", archive])
            // Podman fails to cache steps on top of an image that has no history.
            if try await ImageLibrary(backend).describe(image: base.storedName).history.isEmpty {
                settings["BUILDAH_LAYERS"] = "false"
            }
        }
        var words: [String] = [try BuildDirectory.cli(), "build", build.context] + build.names.map { "--tag=\($0)" }
        words.append(request.owner.map { "--namespace=\($0)" } ?? "--cluster-wide")
        func stored(_ bytes: [UInt8], as name: String) throws -> String {
            try Data(bytes).write(to: URL(filePath: "\(directory.path)/\(name)"))
            return "\(directory.path)/\(name)"
        }
        let file: String? = try build.dockerfileText.map { try stored(Array($0.utf8), as: "Dockerfile") } ?? build.file
        if let file { words.append("--file=\(file)") }
        for (index, secret) in build.secrets.enumerated() {
            words.append("--secret=id=\(secret.key),src=\(try stored(secret.value.bytes, as: "secret\(index)"))")
        }
        words += build.arguments.map { "--build-arg=\($0)" } + build.labels.map { "--label=\($0)" }
        words += build.contexts.map { "--build-context=\($0.key)=\($0.value)" }
        if let target = build.target { words.append("--target=\(target)") }
        if build.isWithoutCache { words.append("--no-cache") }
        if build.pulls { words.append("--pull") }
        guard build.network == nil else {
            throw Problem(
                .conflict, "\(program) cannot build without a network here", hint: "unset HIVEMIND_BUILDER")
        }
        if build.sharedMemoryBytes != nil || !(build.extraHosts + build.ulimits).isEmpty {
            try await log("warning: \(program) does not get the hosts, shm_size and ulimits of the build\n")
        }
        try await directory.run(words, settings: settings, show: log)
        return try await ImageLibrary(backend).images().items.filter {
            $0.namespace == request.owner && build.isNamed($0.name)
        }
    }
}
