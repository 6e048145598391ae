// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Model

/// A folder of `make release`, on this machine or on a web server, whose list of checksums has a valid signature.
struct SignedRelease: Sendable {
    static let signatureName: String = "SHA256SUMS.asc"
    private static let listBytesMax: Int = 1 << 20

    /// A path or URL that ends with a slash.
    let folder: String
    let list: ReleaseList

    init(_ location: String, key: ReleaseKey) async throws {
        folder = location.hasSuffix("/") ? location : location + "/"
        let sums: [UInt8] = try await Self.read("SHA256SUMS", in: folder)
        let signature: [UInt8] = try await Self.read(Self.signatureName, in: folder)
        // Private copies, so that the bytes that are verified are those that are parsed.
        let sumsFile: TemporaryFile = try TemporaryFile("release")
        defer { sumsFile.remove() }
        let signatureFile: TemporaryFile = try TemporaryFile("release")
        defer { signatureFile.remove() }
        try Data(sums).write(to: URL(filePath: sumsFile.path))
        try Data(signature).write(to: URL(filePath: signatureFile.path))
        try key.verify(sumsFile.path, signature: signatureFile.path)
        list = ReleaseList(String(utf8: sums))
    }

    /// The folder that an argument of `cluster upgrade` names; nil if it names a package.
    static func folder(named source: String, _ terminal: Terminal) throws -> String? {
        if PackageFile.isURL(source) {
            let isPackage: Bool = source.contains("?") || [".deb", ".tar.gz", ".tgz"].contains { source.hasSuffix($0) }
            return isPackage ? nil : source
        }
        if source == "latest", Laptop.current != nil { return try usual(terminal) }
        let path: String = try terminal.localCopy(of: source)
        if source == "latest", access(path, F_OK) != 0 || access(path + "/", F_OK) == 0 { return try usual(terminal) }
        return access(path + "/", F_OK) == 0 ? path : nil
    }

    /// The installer stores the address that it installed from.
    static func origin(_ terminal: Terminal) throws -> String? {
        if let address = terminal.setting("HIVEMIND_RELEASE_URL") { return address }
        for prefix in [try installationPrefix(), ""] {
            let text: String? = try? String(contentsOfFile: prefix + "/etc/hivemind/release-url", encoding: .utf8)
            if let line = text?.split(whereSeparator: \.isNewline).first { return String(line) }
        }
        return nil
    }

    private static func usual(_ terminal: Terminal) throws -> String {
        if let address = try origin(terminal) { return address }
        throw CLIError.usage(
            "cannot find the latest release: this machine was not installed from a release folder",
            hint: "pass the folder's URL in place of `latest`, or set HIVEMIND_RELEASE_URL")
    }

    private static func read(_ name: String, in folder: String) async throws -> [UInt8] {
        func failure(_ reason: String) -> CLIError {
            CLIError(
                .general, "cannot read the release's \(name): \(reason.printable)",
                hint: "nothing was changed; pass a signed release folder, or a package with --sha256 HEX")
        }
        guard PackageFile.isURL(folder) else {
            let file: Int32 = open(folder + name, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
            guard file >= 0 else { throw failure(errorText(errno)) }
            defer { close(file) }
            var bytes = [UInt8](repeating: 0, count: listBytesMax)
            let count: Int = pread(file, &bytes, bytes.count, 0)
            guard count >= 0 else { throw failure(errorText(errno)) }
            guard count < listBytesMax else { throw failure("it is larger than 1 MiB") }
            return Array(bytes[..<count])
        }
        let request = HTTPRequest(url: folder + name, limits: HTTPLimits(bodyBytesMax: listBytesMax))
        let response: HTTPResponse
        do { response = try await HTTPClient(proxies: .environment()).send(request) } catch {
            throw failure(error.message)
        }
        guard response.isSuccess else { throw failure("the server returned status \(response.status)") }
        return response.body
    }
}
