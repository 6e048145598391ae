// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import BaseText
internal import CommandSupport
internal import Compose
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Projects

/// Writes an image as a build context, because `docker compose up` builds images but loads no archive.
enum ImageContext {
    /// The name under which the node has exactly this digest. Its tag may have moved, or the node may lack the image.
    static func storedName(of image: String, _ digest: String?, _ client: Client) async throws -> String {
        let tagged: String? = try? await client.call(ImageAPI.details, query: [("name", image)]).value.digest
        guard let digest, digest != tagged else { return image }
        let name: String = image.replacing(/(:[^\/@]*)?(@.*)?$/, with: "@\(digest)", maxReplacements: 1)
        _ = try await client.call(ImageAPI.pull, body: PullImageRequest(image: name), timeout: .seconds(3_600))
        return name
    }

    /// - Returns: the image's `config`, which the Dockerfile leaves out.
    static func write(_ image: String, to directory: String, _ client: Client) async throws -> JSONValue {
        let saved: String = "\(directory)/saved"
        try createDirectories(saved)
        defer { removeIfPossible(saved) }
        let pump: FilePump = try FilePump.unpacking(into: saved)
        try await client.pieces(ImageAPI.archive, query: [("name", image)], timeout: .seconds(24 * 3_600)) {
            try pump.write($0)
        }
        try await pump.finish()
        func path(_ name: JSONValue?) -> String { saved + PathText.absolute(name?.text ?? "", from: "/") }
        let manifest: JSONValue? = try JSONText.value(try LocalFiles.real.read(path("manifest.json"))).array?.first
        var lines: [String] = []
        var deleted: Set<String> = []
        for (index, layer) in (manifest?["Layers"]?.array ?? []).enumerated().reversed() {
            guard try writeLayer(path(layer), to: "\(directory)/\(index).tar", deleted: &deleted) else { continue }
            lines.append("ADD \(index).tar /\n")
        }
        try Data(("FROM scratch\n" + lines.reversed().joined()).utf8).write(
            to: URL(filePath: "\(directory)/Dockerfile"))
        return try JSONText.value(try LocalFiles.real.read(path(manifest?["Config"]))).member(["config"])
    }

    /// `ADD` knows no whiteouts, so this leaves out the files that higher layers delete.
    /// - Parameter deleted: paths; one that ends with a slash stands for the content of a directory.
    /// - Returns: false if no file is left.
    private static func writeLayer(_ source: String, to target: String, deleted: inout Set<String>) throws -> Bool {
        let (packed, plain, result) = (open(source, O_RDONLY | O_CLOEXEC), try NamelessFile(), try NewFile(target))
        defer { close(packed) }
        var (size, fault): (Int64, CLIError?) = (0, nil)
        _ = try TarReader.survey(file: packed, for: []) { bytes in
            do throws(CLIError) { try plain.write(Array(bytes), at: size) } catch { fault = error }
            size += Int64(bytes.count)
        }
        if let fault { throw fault }
        let higher: Set<String> = deleted
        var isEmpty: Bool = true
        for member in try TarPlace.all(in: plain.descriptor, countMax: 5_000_000) {
            let path: String = PathText.absolute(member.path, from: "/")
            let (parent, name): (String, String) = (PathText.directory(of: path), PathText.name(of: path))
            if name.hasPrefix(".wh.") {
                deleted.insert(
                    name == ".wh..wh..opq" ? "\(parent)/" : PathText.absolute(String(name.dropFirst(4)), from: parent))
                continue
            }
            let parents = sequence(first: parent) { $0 == "/" ? nil : PathText.directory(of: $0) }
            guard
                higher.isEmpty
                    || !higher.contains(path)
                        && !parents.contains(where: { higher.contains($0) || higher.contains("\($0)/") })
            else { continue }
            try ImageUpload.read(plain.descriptor, member.whole) { try result.write($0) }
            isEmpty = false
        }
        try result.write(TarMember.end)
        try result.finish()
        return !isEmpty
    }
}
