// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FoundationEssentials
internal import Model

/// Builds with a program of the node, without a job and its limits. The node's administrator must ask for that.
extension Builder {
    /// Nil for Buildah, which runs in a job.
    static var nodeProgram: String? {
        ProcessInfo.processInfo.environment["HIVEMIND_BUILDER"].flatMap { ["", "buildah"].contains($0) ? nil : $0 }
    }

    func buildOnNode(_ request: BuildRequest, with program: String, in directory: BuildDirectory, log: BuildLog)
        async throws
    {
        // The program has its own image store, and would not find a base image that was imported into the cluster.
        let bases: [BaseImage] = program == "buildctl" ? [] : try await baseImages(of: request, pull: .never, log: log)
        var settings: [String: String] = ["HIVEMIND_BUILDER": program]
        for base in bases {
            let archive: String = "\(directory.path)/base.tar"
            let file: ArchiveFile = try ArchiveFile(archive, leaving: 0)
            try await base.archive.forEachPiece { try file.append($0) }
            try await directory.run([program, "load", "-i", archive])
            // Podman fails to cache steps on top of an image that has no history.
            if try await backend.describe(image: base.name).history.isEmpty { settings["BUILDAH_LAYERS"] = "false" }
        }
        var words: [String] = [try BuildDirectory.cli(), "build", "--file=\(request.dockerfile)", request.context]
        words += request.flags + request.names.map { "--tag=\($0)" }
        if request.pulls { words.append("--pull") }
        try await directory.run(words, settings: settings, show: log)
    }
}
