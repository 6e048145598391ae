// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import HTTPTypes
internal import Model

/// Reads the options of an upload from its request.
enum ProjectUpload {
    private static let composeBytesMax: Int = 1 << 20
    private static let valuesMax: Int = 256
    private static let yamlTypes: Set<String> = ["application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml"]
    private static let archiveTypes: Set<String> = [
        "application/x-tar", "application/tar", "application/x-gtar", "application/gzip", "application/x-gzip",
        "application/tar+gzip", "application/x-compressed-tar",
    ]

    /// - Parameter bytes: the size of the body.
    /// - Returns: a job without a directory.
    static func job(of request: APIRequest, bytes: Int) throws -> ProjectJob {
        try checkQuery(of: request, for: ProjectAPI.put.description)
        let origin: ProjectJob.Origin = try origin(of: request.headers[.contentType])
        var job: ProjectJob = ProjectJob(app: try request.key("app"), origin: origin, directory: "")
        job.paths = try request.values("file")
        job.environment = request.query["environment"]
        try ProjectJob.check(environment: job.environment, in: job.app.namespace)
        job.domains = try request.values("domain")
        try Problem.at("domain", ProjectDomain.all(job.domains))
        job.profiles = try request.values("profile").flatMap { $0.split(separator: ",").map(String.init) }
        for pair in try request.values("env") {
            guard let equals: String.Index = pair.utf8.firstIndex(of: UInt8(ascii: "=")), equals != pair.startIndex
            else { throw Problem(.badRequest, "parameter `env` must be NAME=VALUE", hint: "write ?env=TAG=1.27") }
            job.variables[String(pair[..<equals])] = String(utf8: pair.utf8[equals...].dropFirst())
        }
        guard max(job.paths.count, job.profiles.count, job.variables.count) <= valuesMax else {
            throw Problem(.badRequest, "`file`, `profile` and `env` can each be given at most \(valuesMax) times")
        }
        if let text: String = HTTPField.Name(ProjectAPI.envFileHeader).flatMap({ request.headers[$0] }) {
            guard let data: Data = Data(base64Encoded: text), let env: String = String(validating: data, as: UTF8.self)
            else {
                throw Problem(
                    .badRequest, "header \(ProjectAPI.envFileHeader) is not text in base64",
                    hint: "create its value with `base64 -w0 .env`")
            }
            job.env = Secret(env)
        }
        guard origin == .composeFile else { return job }
        guard job.paths.isEmpty else {
            throw Problem(
                .badRequest, "parameter `file` chooses among the files of an archive, but the body is one Compose file",
                hint: "omit it, or send the folder as application/x-tar")
        }
        guard bytes <= composeBytesMax else {
            throw Problem(
                .payloadTooLarge, "the Compose file has \(bytes) bytes, more than \(composeBytesMax)",
                hint: "send an archive with `Content-Type: application/x-tar`")
        }
        return job
    }

    /// A misspelled `plan`, `namespace` or `profile` would deploy something else than the caller meant.
    static func checkQuery(of request: APIRequest, for endpoint: EndpointDescription) throws(Problem) {
        let known: [String] = (endpoint.query + ["namespace"]).sorted()
        if let name: String = request.query.keys.filter({ !known.contains($0) }).min() {
            throw Problem(
                .badRequest, "unknown parameter \(Validation.shown(name)): nothing was changed",
                hint: "use one of: \(known.joined(separator: ", "))")
        }
        guard request.dryRun == nil, try request.flag("inputs") else { return }
        throw Problem(.badRequest, "parameter `inputs` needs `dry_run`: nothing was changed", hint: "add dry_run=true")
    }

    private static func origin(of header: String?) throws(Problem) -> ProjectJob.Origin {
        let type: String = (header ?? "").prefix { $0 != ";" && $0 != " " }.lowercased()
        if yamlTypes.contains(type) { return .composeFile }
        if archiveTypes.contains(type) { return .archive }
        throw Problem(
            .badRequest,
            type.isEmpty
                ? "the request has no Content-Type" : "Content-Type \(Validation.shown(type)) is not supported",
            hint: "use application/yaml for a Compose file, or application/x-tar for the project's folder")
    }
}
