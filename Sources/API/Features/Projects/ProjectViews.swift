// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
package import Model

/// `GET /v1/apps/{name}/project`
package struct ProjectView: Hashable, Codable, Sendable {
    package var project: KeptProject
    /// The release that it was deployed or restored with.
    package var release: Int
    package var deployedAt: Timestamp
    /// An edit names it.
    package var version: UInt64
    /// The later changes to the app that did not come from this project.
    package var drift: [String]

    package init(_ project: KeptProject, release: Int, deployedAt: Timestamp, version: UInt64, drift: [String]) {
        (self.project, self.release, self.deployedAt) = (project, release, deployedAt)
        (self.version, self.drift) = (version, drift)
    }
}

/// Changes to the kept project of an app. Everything that it does not name stays.
package struct ProjectEdit: Hashable, Codable, Sendable {
    /// That of the project that was edited. If the app has another project by now, the edit is rejected.
    package var version: UInt64
    package var files: [KeptProject.File]?
    /// A variable without a value is removed.
    package var variables: [KeptProject.Variable]?
    package var profiles: [String]?
    package var domains: [String]?

    package init(version: UInt64) { self.version = version }

    package func applied(to kept: KeptProject) throws(Problem) -> KeptProject {
        var project: KeptProject = kept
        let paths: Set<String> = Set((files ?? []).map(\.path)), names: Set<String> = Set((variables ?? []).map(\.name))
        project.files = kept.files.filter { !paths.contains($0.path) } + (files ?? [])
        project.variables = (kept.variables.filter { !names.contains($0.name) } + (variables ?? []))
            .filter { $0.value != nil }
        (project.profiles, project.domains) = (profiles ?? kept.profiles, domains ?? kept.domains)
        guard !project.isTooLarge, project.files.count + project.profiles.count <= 1_000 else {
            throw Problem(
                .payloadTooLarge, "the files and variables are larger than \(KeptProject.bytesMax >> 10) KiB",
                hint: "upload the project's folder instead")
        }
        return project
    }
}

/// The inputs that a form must ask for before it deploys a project.
package struct ProjectInputs: Hashable, Codable, Sendable {
    package struct Variable: Hashable, Codable, Sendable {
        package var name: String
        /// The default as the file writes it.
        package var fallback: String?
        /// The text of `${NAME:?text}`.
        package var message: String?
        /// The project is rejected without a value.
        package var required: Bool = false
        package var isSet: Bool = false
        /// Its value is the content of a secret or config.
        package var isSecret: Bool = false

        package init(name: String) { self.name = name }
    }

    package struct Service: Hashable, Codable, Sendable {
        package var name: String
        /// The port that a domain would be routed to, if the file has one.
        package var port: Int?

        package init(name: String, port: Int?) { (self.name, self.port) = (name, port) }
    }

    package var variables: [Variable] = []
    /// The most likely target of a domain comes first. Empty while the files cannot be read.
    package var services: [Service] = []
    /// The addresses of all routes.
    package var domains: [String] = []
    /// Secrets that the project uses, and that neither it nor the cluster has.
    package var missingSecrets: [String] = []
    /// The faults and rejected keys, with their lines.
    package var faults: [ComposeCheckView.Finding] = []

    package init() {}
}

/// The inputs of a project with its plan, or with the reason why it has none yet.
package struct ProjectReview: Hashable, Codable, Sendable {
    package var inputs: ProjectInputs
    /// It assumes that the missing secrets exist.
    package var plan: AppPlanView?
    package var problem: Problem?
    /// For a git source: what was read.
    package var branch: String?
    package var commit: String?
    package var subject: String?

    package init(inputs: ProjectInputs) { self.inputs = inputs }
}

/// `GET /v1/apps/{name}/build-log`
package struct BuildLogView: Hashable, Codable, Sendable {
    package enum State: String, Codable, Sendable, CaseIterable { case running, succeeded, failed }

    /// With `?id=` and `?after=`, the next request gets only the new text.
    package var id: String
    package var state: State = .running
    package var startedAt: Timestamp
    /// Whole lines, without the values of secrets. It lacks the start of a long log.
    package var text: String = ""
    /// The number of bytes that the builds have printed; the next `after`.
    package var end: Int = 0

    package init(id: String, startedAt: Timestamp) { (self.id, self.startedAt) = (id, startedAt) }
}

/// `DOMAIN[=SERVICE[:PORT]]`: a route that a deploy adds to a project.
package struct ProjectDomain: Hashable, Sendable {
    package static let countMax: Int = 50

    package let address: WebAddress
    package let service: String?
    package let port: UInt16?

    package static func all(_ texts: [String]) throws(Problem) -> [ProjectDomain] {
        guard texts.count <= countMax else { throw Problem(.badRequest, "at most \(countMax) domains can be given") }
        return try texts.map { (text: String) throws(Problem) -> ProjectDomain in try ProjectDomain(text) }
    }

    package init(_ text: String) throws(Problem) {
        let halves: [Substring] = text.parts(between: "=", maxSplits: 1)
        let target: [Substring] =
            halves.count == 2 ? halves[1].parts(between: ":", maxSplits: 1) : []
        address = try WebAddress(String(halves[0]))
        service = target.first.flatMap { $0.isEmpty ? nil : String($0) }
        port = target.count == 2 ? UInt16(target[1]) : nil
        guard text.utf8.count <= 1_000, target.count < 2 || port ?? 0 > 0 else {
            throw Problem(
                .badRequest, "invalid port in the domain \(Validation.shown(text))",
                hint: "write DOMAIN=SERVICE:PORT, such as shop.example.com=web:8080")
        }
    }
}
