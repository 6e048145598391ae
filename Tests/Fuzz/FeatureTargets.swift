// SPDX-License-Identifier: Apache-2.0
import BaseText
import FoundationEssentials
import Glibc
import Model
import OfflineTools
import Replication
import SourcePlan

@testable import ContainerRuntime
@testable import DatabasePlan
@testable import DockerWriting
@testable import FeatureAPI
@testable import Findings
@testable import ProjectDeploys

/// Most of these targets give the parts of one input to several small parsers.
extension FuzzTarget {
    static let features: [FuzzTarget] = [
        FuzzTarget("findings", kib: 128) { try fuzzFindings($0) },
        FuzzTarget("program", kib: 8) { try fuzzProgram($0) },
        FuzzTarget("database", kib: 16) { try fuzzDatabase($0) },
        FuzzTarget("project", kib: 64) { try fuzzProject($0) },
        FuzzTarget("image-index", kib: 1024) { try fuzzImageIndex($0) },
    ]

    private static func fuzzFindings(_ input: Input) throws {
        // A node reports the first 1,000 bytes of each of the last 40 lines.
        let lines: [TaskLogLine] = input[0].splitBytes(at: "\n").suffix(40).map { (line: String) -> TaskLogLine in
            let text: String = String(decoding: line.utf8.prefix(1_000), as: UTF8.self)
            return TaskLogLine(at: Timestamp(milliseconds: 0), stream: .stderr, text: text)
        }
        for line in lines { _ = (LoggedError.isHeadline(line.text), LocalhostCall.port(in: line.text)) }
        let value: String = input[1]
        _ = (Callees.hosts(in: value, isAddress: true), Callees.hosts(in: value, isAddress: false))
        let spec: ServiceSpec = ServiceSpec(name: "web", image: "a", environment: ["DB_HOST": value, "MODE": value])
        _ = HostSetting.all(naming: ["localhost", "web"], in: spec)
        _ = HealthCheckRule.missingProgram(input[2])
        _ = HealthCheckRule.target(of: .command(["sh", "-c", input[3]]))
        try accept(if: !LoggedError.names(in: lines).files.isEmpty)
    }

    /// The input is the image's only file. Its name lets a script start with `#!/env`.
    private static func fuzzProgram(_ input: Input) throws {
        for node in ["amd64", "arm64"] { _ = FileInspection.foreignArchitecture(input.bytes, node: node) }
        let root: String = input.path + ".image"
        _ = mkdir(root, 0o700)
        let file: Input = try Input(input.bytes, at: root + "/env")
        try accept(if: chmod(file.path, 0o700) == 0)
        var check: ProgramCheck = ProgramCheck(program: "env", path: "/bin:/", workingDirectory: "/", mounts: [])
        check.files = ContainerView(root: root)
        try accepted(check.fault())
    }

    private static func fuzzDatabase(_ input: Input) throws {
        if let request = try? JSON.decode(TargetRequest.self, from: Data(input[1].utf8)) {
            try? request.check(inside: BucketPlace("s3://b/db"), mayWrite: false)
        }
        try? DatabaseSettings.check(input[2].splitBytes(at: " "), present: ["-c", "archive_mode=on"])
        _ = try? ClusterKey.parse(recoveryCode: input[3])

        let beats: [ReplicaHeartbeat] = try JSON.decode([ReplicaHeartbeat].self, from: Data(input[0].utf8))
        var state: DatabaseState = busyDatabase()
        var keeper: DatabaseKeeper = DatabaseKeeper(name: "keeper")
        var view: DatabaseView = DatabaseView(ServiceSpec(name: "db", image: "a"), of: ObjectKey(name: "db"))
        var replicas: [Replica] = []
        for number in 1...2 {
            var replica: Replica = Replica(number: number)
            (replica.node, replica.task) = ("n\(number)", TaskID("t\(number)"))
            replicas.append(replica)
            view.members.append(DatabaseView.Member(name: "db.\(number)", replica: number, volume: "data"))
        }
        for beat in beats {
            _ = keeper.step(&state, replicas, hearing: (beat.report.state == "streaming" ? 2 : 1, beat), now: 0)
        }
        try state.scheduleBackups { _ in .utc }
        let plan: RolePlan = keeper.plan(state, replicas)
        plan.describe(in: &view)
        plan.describeUpgrade(in: &view)
        plan.describeData(in: &view)
        _ = plan.peers
        precondition(isReadable(state), "a heartbeat made the state of the database unreadable")
        precondition(isReadable(view), "a heartbeat made the view of the database unreadable")
    }

    /// Waits for a restore, a verification and an upgrade, so that the actions for each take effect.
    private static func busyDatabase() -> DatabaseState {
        func rule(_ url: String) -> DatabaseBackupRule {
            let repository: DatabaseRepository = DatabaseRepository(url: url, bucket: .ofCluster, authority: nil)
            return DatabaseBackupRule(repository: repository, schedule: "0 3 * * *", zone: nil, keep: 7)
        }
        let start: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)
        var state: DatabaseState = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        (state.holder, state.standby, state.timeline) = (1, 2, 1)
        state.backup = rule("s3://b/own")
        state.setClusterBackup(rule("s3://b/db"))
        state.clusterBackup?.requested = 1
        state.job = DatabaseView.Job(id: 1, kind: .restore)
        state.order = DatabaseState.Order(rule: rule("s3://b/new"))
        state.verification = DatabaseVerification(id: 1, replica: 1, startedAt: start)
        state.upgrade = Upgrade(
            progress: DatabaseUpgrade(id: 1, kind: .upgrade, phase: .checking, image: "b"), epoch: 2, replica: 1,
            target: DatabaseImage(name: "b"), source: DatabaseImage(name: "a"), since: start, job: "upgrade")
        return state
    }

    private static func isReadable<Stored: Codable>(_ value: Stored) -> Bool {
        (try? JSON.decode(Stored.self, from: JSON.encode(value))) != nil
    }

    private static func fuzzProject(_ input: Input) throws {
        if let root = try? GitURL(input[1]) {
            for module in Submodule.all(gitlinks: input[2], settings: input[3]) {
                _ = try? root.submodule(at: module.url ?? "", root: root)
            }
        }

        let log: BuildLog = BuildLog(id: "a", hiding: passwords(in: Secret(input[4])))
        log.append(input[5])
        log.end(.failed)
        _ = lastLines(3, of: Array(input[5].utf8), hiding: [])

        _ = try ProjectDomain.all(input[0].splitBytes(at: ","))
    }

    private static func fuzzImageIndex(_ input: Input) throws {
        _ = try? Documents.manifest(input.bytes, of: "image")
        let index: ManifestIndex = try JSON.decode(ManifestIndex.self, from: Data(input.bytes))
        _ = Platform.names(of: index.manifests)
        _ = Platform.node("arm64").candidates(from: index.manifests)
        try accept(if: !Platform.node("amd64").candidates(from: index.manifests).isEmpty)
    }
}
