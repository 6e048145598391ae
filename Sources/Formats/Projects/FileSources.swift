// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
package import Model

/// Secrets and configs a project declares, by their names in it.
struct FileSources: Sendable {
    /// `x-hivemind: {once: true}` of a secret: a deploy creates it if it is missing, and never changes it.
    static let onceKey: String = "once"

    private let app: String
    /// What `x-hivemind` of the file calls them here.
    private var given: [FileKind: [String: String]] = [:]
    private var names: [FileKind: [String: String]] = [:]
    private var files: [ProjectPlan.GivenFile] = []
    /// Docker mounts the file of such a source, so a script stays executable.
    private(set) var executables: Set<FileKey> = []
    /// What could not be read now, and may be there from another time.
    private(set) var unread: [ProjectPlan.GivenFile] = []

    /// - Parameter extra: `x-hivemind` of the file.
    init(app: String, _ extra: Value?) {
        self.app = app
        for kind in FileKind.allCases {
            for (key, value) in extra?["\(kind.rawValue)s"]?.map?.entries ?? [] {
                given[kind, default: [:]][key] = value.text
            }
        }
    }

    /// Reads what it says; a fault is a finding.
    mutating func add(
        _ source: Project.Source, _ kind: FileKind, _ ground: ProjectPlan.Ground, _ findings: inout [KeyFinding]
    ) {
        let key = "\(kind.rawValue)s.\(source.name)"
        let own = given[kind]?[source.name]
        let name = own ?? ObjectName.file(source.name, kind, app: app)
        func refuse(_ message: String, remedy: KeyFinding.Remedy? = nil) {
            unread.append(ProjectPlan.GivenFile(kind: kind, name: name, content: SecretBytes([])))
            findings.append(KeyFinding(.refused, nil, key, message, at: source.place))
            findings[findings.count - 1].remedy = remedy
        }
        let content: [UInt8], local: LocalFiles = ground.files
        var isStored = ground.deployed.has(source, kind)
        if case .file(let path) = source.content, kind == .secret, own == nil, ground.usesStoredSecrets,
            local.kind(path) == .missing
        {
            let message = "`\(path)` is not among the project's files, so services get the cluster's secret `\(name)`"
            findings.append(KeyFinding(.changed, nil, key, message, at: source.place))
            isStored = true
        }
        switch source.content {
        case .file where isStored, .variable(_, nil) where isStored:
            names[kind, default: [:]][source.name] = name
            if ground.present.contains(where: { $0[kind].contains { $0.name == name && $0.isExecutable } }) {
                executables.insert(FileKey(kind, name))
            }
            return
        case .variable(_, nil) where own != nil:
            // The file names a stored secret, which keeps its value.
            names[kind, default: [:]][source.name] = name
            return
        case .external:
            names[kind, default: [:]][source.name] = source.realName
            return
        case .file(let path):
            do throws(CLIError) { content = try local.read(path) } catch {
                guard own != nil else { return refuse(error.message) }
                // The one that is there is meant.
                names[kind, default: [:]][source.name] = name
                return
            }
            if local.isExecutable(path) { executables.insert(FileKey(kind, name)) }
        case .variable(let name, let value):
            guard let value else { return refuse("environment variable `\(name)` is not set", remedy: .setVariable) }
            content = Array(value.utf8)
        case .text(let text): content = Array(text.utf8)
        case .driver(let driver): return refuse("driver `\(driver)` is not supported")
        }
        names[kind, default: [:]][source.name] = name
        // An exported file says what a config said then, for a cluster that lacks it.
        let isShared = kind == .config && own.map { !$0.hasPrefix("\(app).") } ?? false
        let once: Value? = source[RouteMapping.key]?[Self.onceKey]
        let isOnce: Bool = once?.bool ?? (once?.text == "true")
        files.append(
            ProjectPlan.GivenFile(kind: kind, name: name, content: SecretBytes(content), isShared: isShared || isOnce))
    }

    func name(_ kind: FileKind, _ source: String) -> String? { names[kind]?[source] }

    /// Those that some service has.
    func used(by services: [ServiceSpec]) -> [ProjectPlan.GivenFile] {
        files.filter { file in services.contains { $0[file.kind].contains { $0.name == file.name } } }
    }

    func backupCredentials(of services: [ServiceSpec]) -> [ProjectPlan.GivenFile] {
        files.filter { $0.opensBackups(of: services) }
    }
}

extension ProjectPlan.GivenFile {
    package func opensBackups(of services: [ServiceSpec]) -> Bool {
        let backups: [DeclaredBackup] = services.flatMap { $0.automation?.backups ?? [] }
        return kind == .secret && backups.contains { $0.rule.bucket?.credentials == name }
    }
}
