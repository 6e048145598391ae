// SPDX-License-Identifier: Apache-2.0
import BaseText
import Dockerfiles
import FeatureAPI
import Model

@testable import Archive
@testable import Builds
@testable import ContainerRuntime
@testable import DockerReading
@testable import DockerWriting

extension FuzzTarget {
    static let docker: [FuzzTarget] = [
        FuzzTarget("image-reference", kib: 64) { _ = try ImageReference($0.text).description },
        FuzzTarget("registry-challenge", kib: 64) { input in
            _ = UploadPlace(input[1], base: "https://example.com")?.finished("sha256:0")
            _ = UploadPlace(input[1], base: "https://example.com", asked: "https://a.example.com")
            try accept(if: !AuthChallenge.parse(input[0]).isEmpty)
        },
        FuzzTarget("image-config", kib: 1024) { input in
            _ = try Documents.config(input.bytes, layers: 1, platform: .current, of: "image").config.health?
                .patienceMilliseconds
        },
        FuzzTarget("image-users", kib: 1024) { _ = try UserDatabase(passwd: $0[0], group: $0[1]).resolve($0[2]) },
        FuzzTarget("image-import", kib: 256) { input in
            _ = try ImageArchive(path: Input(tar(input.text), at: input.path + ".tar").path, platform: .current)
        },
        FuzzTarget("tar", kib: 64) { input in
            let archive: Input = try Input(tar(input.text), at: input.path + ".tar")
            var contents: TarContents = TarContents()
            _ = contents.reduce(archive.bytes)
            var rewriter: OwnerRewriter = try OwnerRewriter(user: "1:1", passwd: "", groups: "")
            _ = try? rewriter.rewrite(archive.bytes)
            try survey(archive)
        },
        FuzzTarget("compressed-tar", kib: 16) { try survey($0) },
        FuzzTarget("dockerfile", kib: 1024) { input in
            _ = Dockerfile.hasUncacheableStep(input.text)
            try accept(if: !Dockerfile.images(in: input.text, arguments: ["A": "given"]).isEmpty)
        },
        FuzzTarget("mirror-request", kib: 16) { try accept(if: BaseImageMirror.Request(head: $0.text) != nil) },
        FuzzTarget("build-description", kib: 1024) { input in
            let archive: Input = try Input(tar("0;hivemind-build.json;;;" + input.text), at: input.path + ".tar")
            let build: ImageBuild = try BuildRoutes.description(in: archive.path)
            try build.validate()
            _ = (build.registries, build.directories, GitContext(build.context))
        },
        FuzzTarget("buildkit-message", kib: 1024) { input in
            let message: ProtoMessage = try ProtoMessage(input.bytes[...])
            _ = (try? SolveSettings.withExporters(message), try? SolveSettings.withoutSnapshotterLabel(message))
        },
        FuzzTarget("docker-head", kib: 64) { _ = try RequestHead(lines: $0.text.splitBytes(at: "\n")) },
        FuzzTarget("docker-filters", kib: 64) { input in
            _ = try? ContainerProcesses.titles(for: input[1])
            let filters: DockerFilters = try DockerFilters(input[0], allowed: ["label", "name", "until", "dangling"])
            _ = filters.allows(labels: ["a": "b"])
            _ = try? filters.flag("dangling")
            _ = try? filters.time("until", now: Timestamp(milliseconds: 1_800_000_000_000))?.description
            _ = try filters.pattern("name")("web-1")
        },
        FuzzTarget("docker-create", kib: 1024) { input in
            let own: StandaloneSpec = StandaloneSpec(task: "task", node: "node", name: "name")
            var draft: ContainerDraft = try ContainerDraft(
                RequestFields(json(input.text)), image: ["Cmd": ["sh"]], reference: "busybox", own: own)
            _ = (draft.warnings, draft.annotation)
            (draft.spec.options, draft.spec.mounts) = (draft.options, draft.mounts.map(\.spec))
            _ = try Validation.service(draft.spec)
        },
        FuzzTarget("detach-keys", kib: 64) { input in
            var keys: DetachKeys = try DetachKeys(input[0])
            _ = keys.filter(input.bytes)
        },
    ]

    private static func survey(_ archive: Input) throws {
        try archive.withFile { _ = try TarReader.survey(file: $0, for: ["a"]) { _ in } }
    }

    /// Builds an archive with correct checksums, so that mutations reach the code behind them. Grammars/docker.txt has the format.
    static func tar(_ recipe: String) -> [UInt8] {
        var archive: [UInt8] = []
        var blob: [UInt8] = []
        for entry in recipe.splitBytes(at: "\u{1e}").prefix(2000) {
            let fields: [String] = entry.splitBytes(at: ";", maxSplits: 4, omittingEmpty: false) + ["", "", "", ""]
            var name: String = fields[1]
            var content: [UInt8] = Array(
                fields[4].replacingBytes("@digest", with: Digest.of(blob)).replacingBytes(
                    "@size", with: "\(blob.count)"
                ).utf8)
            if name == "blob" { (blob, name) = (content, "blobs/sha256/\(Digest.of(content).dropFirst(7))") }
            if fields[0] == "x" {
                content = fields[4].splitBytes(at: "\n").flatMap { line -> [UInt8] in
                    // The length counts its own seven digits, the space and the newline.
                    Array("\(String(10_000_009 + line.utf8.count).dropFirst()) \(line)\n".utf8)
                }
            }
            var block: [UInt8] = [UInt8](repeating: 0, count: 512)
            func put(_ text: String, at offset: Int, most: Int) {
                block.replaceSubrange(offset..<offset + min(most, text.utf8.count), with: text.utf8.prefix(most))
            }
            put(name, at: 0, most: 100)
            put("755", at: 100, most: 8)
            put(fields[2].isEmpty ? String(content.count, radix: 8) : fields[2], at: 124, most: 12)
            // A long link target also fills the fields after it, among them the old map of a sparse file.
            put(fields[3], at: 157, most: 355)
            put("        " + fields[0], at: 148, most: 9)
            put(String(block.reduce(0) { $0 + Int($1) }, radix: 8), at: 148, most: 7)
            archive += block + content + [UInt8](repeating: 0, count: TarBlock.padding(Int64(content.count)))
        }
        return archive + [UInt8](repeating: 0, count: 1024)
    }
}
