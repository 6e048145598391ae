// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Parse

/// Packages or downloads a chart with `helm`.
struct ChartSource: Sendable {
    let chart: String
    let options: ChartOptions
    let helm: HelmProgram
    let terminal: Terminal

    /// - Returns: the path of the packaged chart.
    func archive() throws -> String {
        let target: String = "\(helm.directory)/archive"
        try createDirectories(target)
        var status: stat = stat()
        let isLocal: Bool = options.repo == nil && stat(chart, &status) == 0
        let keyring: [String] = options.keyring.map { ["--keyring=\($0)"] } ?? []
        if isLocal, options.verify {
            try helm.run(["verify"] + keyring + ["--", chart], to: "verify chart `\(chart)`")
        }
        if isLocal, status.st_mode & S_IFMT != S_IFDIR {
            // Helm rejects a damaged or oversized archive before it is unpacked here.
            try helm.run(["show", "chart", "--", chart], to: "read chart `\(chart)`")
            return chart
        } else if isLocal {
            let update: [String] = options.dependencyUpdate ? ["--dependency-update"] : []
            try helm.run(["package", "--destination", target] + update + ["--", chart], to: "read chart `\(chart)`")
        } else if options.repo == nil, chart.hasPrefix(".") || chart.hasPrefix("/") || !chart.contains("/") {
            throw CLIError(
                .notFound, "chart `\(chart)` not found",
                hint: "specify a directory, an archive, REPOSITORY/NAME, a URL, or a name with --repo")
        } else {
            let flags: [String] = downloadFlags + keyring + (try location())
            try helm.run(["pull", "--destination", target] + flags, to: "download chart `\(chart)`")
        }
        let name: String? = try FileManager.default.contentsOfDirectory(atPath: target).first { !$0.hasSuffix(".prov") }
        let path: String = "\(target)/\(name ?? "")"
        if !isLocal { try helm.run(["show", "chart", path], to: "read chart `\(chart)`") }
        return path
    }

    private var downloadFlags: [String] {
        let values: [(String, String?)] = [
            ("version", options.version), ("ca-file", options.caFile), ("cert-file", options.certFile),
            ("key-file", options.keyFile),
        ]
        let switches: [(String, Bool)] = [
            ("devel", options.devel), ("plain-http", options.plainHttp), ("verify", options.verify),
            ("insecure-skip-tls-verify", options.insecureSkipTlsVerify), ("pass-credentials", options.passCredentials),
        ]
        return values.compactMap { name, value in value.map { "--\(name)=\($0)" } }
            + switches.filter(\.1).map { "--\($0.0)" }
    }

    /// The last arguments of `helm pull`. Every user of the machine can read them, so a password goes into a private file.
    private func location() throws -> [String] {
        guard let (username, password) = try login() else {
            return (options.repo.map { ["--repo=\($0)"] } ?? []) + ["--", chart]
        }
        if let url: String = options.repo {
            let entry: Repository = Repository(
                url: url, username: username, password: password, caFile: options.caFile, certFile: options.certFile,
                keyFile: options.keyFile, isInsecure: options.insecureSkipTlsVerify,
                passesCredentials: options.passCredentials)
            // Helm reads the file as YAML 1.1, which has no escaped slash.
            let encoder: JSONEncoder = JSONEncoder()
            encoder.outputFormatting = .withoutEscapingSlashes
            let path: String = try helm.write(try encoder.encode(["repositories": [entry]]), to: "repos.yaml")
            let flags: [String] = ["--repository-config=\(path)", "--repository-cache=\(helm.directory)/cache"]
            try helm.run(["repo", "update"] + flags, to: "read repository \(url)")
            return flags + ["--", "\(entry.name)/\(chart)"]
        }
        if chart.hasPrefix("oci://") {
            let host: String = String(chart.dropFirst("oci://".count).prefix { $0 != "/" })
            let auth: String = Data("\(username):\(password)".utf8).base64EncodedString()
            let path: String = try helm.write(
                try JSONEncoder().encode(["auths": [host: ["auth": auth]]]), to: "registry.json")
            return ["--registry-config=\(path)", "--", chart]
        }
        // Helm has no file for the login to a single URL.
        guard options.passwordFile == nil else {
            throw CLIError.usage(
                "other users could see the password on the command line of `helm`",
                hint: "use --repo, or download the chart first")
        }
        return ["--username=\(username)", "--password=\(password)", "--", chart]
    }

    private func login() throws -> (username: String, password: String)? {
        var password: String? = options.password
        if let path: String = options.passwordFile {
            let bytes = try terminal.readSecret("password", from: InputSource(argument: path))
            password = String(try TextFile.text(bytes, name: path).prefix { !$0.isNewline })
        }
        guard let username: String = options.username, let password else { return nil }
        return (username, password)
    }

    /// An entry of Helm's `repositories.yaml`.
    private struct Repository: Encodable {
        var name: String = "repository"
        var url: String
        var username: String
        var password: String
        var caFile: String?
        var certFile: String?
        var keyFile: String?
        var isInsecure: Bool
        var passesCredentials: Bool

        private enum CodingKeys: String, CodingKey {
            case name, url, username, password, caFile, certFile, keyFile
            case isInsecure = "insecure_skip_tls_verify"
            case passesCredentials = "pass_credentials_all"
        }
    }
}
