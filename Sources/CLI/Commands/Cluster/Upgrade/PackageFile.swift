// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Console
internal import Crypto
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Model

/// A package on this machine whose checksum matches the expected one.
struct PackageFile: Sendable {
    private typealias Checksum = (digest: String, origin: String)
    private static let signedOrigin: String = "the signed SHA256SUMS"

    let name: String
    let path: String
    private(set) var sha256: String = ""
    private let isDownload: Bool

    /// A checksum from the user replaces the signature, unless the user also names a key.
    init(_ source: String, checksum: String?, key: ReleaseKey?, _ output: Output) async throws {
        var expected: [Checksum] = try checksum.map { [(try Self.digest($0), "--sha256")] } ?? []
        let isURL: Bool = Self.isURL(source)
        let address: String = isURL ? String(source.prefix { $0 != "?" }) : try output.terminal.localCopy(of: source)
        let name = String(address.split(separator: "/").last ?? "")
        let folder = String(address.prefix(through: address.lastIndex(of: "/") ?? address.startIndex))
        let needsSignature: Bool =
            expected.isEmpty && (isURL || access(folder + SignedRelease.signatureName, F_OK) == 0)
        if let key, needsSignature || key.isRequired {
            let release: SignedRelease = try await SignedRelease(folder, key: key)
            expected.append((try release.list.checksum(of: name), Self.signedOrigin))
        } else if needsSignature {
            guard !isURL else {
                throw CLIError.usage(
                    "a package from a URL needs a checksum, or a key to verify its release",
                    hint: "add --sha256 HEX, or set HIVEMIND_RELEASE_KEY=FILE")
            }
            output.note("warning: the signature was not verified, because no release key is installed")
        }
        try await self.init(isURL ? source : address, name: name, expected: expected, output)
    }

    init(_ name: String, of release: SignedRelease, _ output: Output) async throws {
        let expected: Checksum = (try release.list.checksum(of: name), Self.signedOrigin)
        try await self.init(release.folder + name, name: name, expected: [expected], output)
    }

    private init(_ source: String, name: String, expected given: [Checksum], _ output: Output) async throws {
        self.name = name.printable
        isDownload = Self.isURL(source)
        if isDownload {
            output.note("downloading `\(name.printable)`")
            path = try await Self.download(source, into: output.terminal.setting("TMPDIR") ?? "/tmp")
        } else {
            path = source
        }
        do {
            sha256 = try hash()
            let expected: [Checksum] = given.isEmpty ? try listedChecksums() : given
            if expected.isEmpty { output.note("warning: no checksum for `\(self.name)`; pass --sha256 to verify it") }
            if let wrong = expected.first(where: { $0.digest != sha256 }) {
                throw CLIError(
                    .general,
                    "checksum mismatch for `\(self.name)`: \(wrong.origin) has \(wrong.digest), the file \(sha256)",
                    hint: "download or copy the package again; nothing was changed")
            }
        } catch {
            deleteDownload()
            throw error
        }
    }

    static func isURL(_ source: String) -> Bool { source.hasPrefix("https://") || source.hasPrefix("http://") }

    func deleteDownload() { if isDownload { unlink(path) } }

    private static func digest(_ text: String) throws(CLIError) -> String {
        let digits: String = (text.hasPrefix("sha256:") ? String(text.dropFirst(7)) : text).lowercased()
        guard Hexadecimal.bytes(digits)?.count == 32 else {
            throw .usage(
                "invalid checksum \(Validation.shown(text)): expected 64 hexadecimal digits",
                hint: "use the output of sha256sum")
        }
        return digits
    }

    /// From files in the format of sha256sum beside the package.
    private func listedChecksums() throws -> [Checksum] {
        let own: Substring = path.split(separator: "/").last ?? ""
        var found: [Checksum] = []
        for list in ["\(own).sha256", "SHA256SUMS"] {
            guard let data = fileContents(path.dropLast(own.count) + list) else { continue }
            let lines: [Substring] = String(utf8: data).split(whereSeparator: \.isNewline)
            let named: [Substring] = lines.filter { line in [" ", "*", "/"].contains { line.hasSuffix("\($0)\(own)") } }
            // The package's own file counts whatever name it has inside.
            for line in named.isEmpty && list != "SHA256SUMS" ? [lines.first ?? ""] : named {
                guard let digest = try? Self.digest(String(line.prefix { !$0.isWhitespace })) else {
                    throw CLIError(
                        .general, "`\(list.printable)` has no valid checksum for `\(name)`",
                        hint: "download it again, or pass --sha256")
                }
                found.append((digest, "`\(list.printable)`"))
            }
        }
        return found
    }

    private func hash() throws(CLIError) -> String {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { throw unreadable(errno) }
        defer { close(file) }
        var (hash, total) = (SHA256(), Int64(0))
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        // `pread` fails on a pipe, which could not be read a second time for the upload.
        while case let count = pread(file, &buffer, buffer.count, off_t(total)), count != 0 {
            guard count > 0 else { throw unreadable(errno) }
            buffer.withUnsafeBytes { hash.update(bufferPointer: UnsafeRawBufferPointer(rebasing: $0[..<count])) }
            total += Int64(count)
            guard total <= UpgradePackage.bytesMax else { throw Self.tooLarge }
        }
        guard total > 0 else { throw .usage("the package `\(name)` is empty", hint: "download or copy it again") }
        return Hexadecimal.text(hash.finalize())
    }

    private func unreadable(_ number: Int32) -> CLIError {
        CLIError(
            number == ENOENT ? .notFound : .general,
            "cannot read the package `\(path.printable)`: \(errorText(number))",
            hint: "pass a .deb or .tar.gz file of `make package`")
    }

    private static let tooLarge = CLIError.usage("the package is larger than 1 GiB", hint: "check the file")

    private static func download(_ url: String, into directory: String) async throws -> String {
        let path: String = "\(directory)/hivemind-package-\(UInt64.random(in: 0...UInt64.max))"
        func unwritable() -> CLIError {
            CLIError(.general, "cannot write `\(path)`: \(errorText(errno))", hint: "set TMPDIR")
        }
        let file: Int32 = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw unwritable() }
        defer { close(file) }
        do {
            var total: Int64 = 0
            let request = HTTPRequest(url: url, limits: HTTPLimits(total: .seconds(1800)))
            for try await piece in HTTPClient(proxies: .environment()).pieces(request) {
                total += Int64(piece.count)
                guard total <= UpgradePackage.bytesMax else { throw tooLarge }
                guard write(file, piece, piece.count) == piece.count else { throw unwritable() }
            }
            return path
        } catch {
            unlink(path)
            guard let error = error as? HTTPError else { throw error }
            throw CLIError(
                .general, "cannot download the package: \(error.message)", hint: error.hint ?? "check the URL")
        }
    }
}
