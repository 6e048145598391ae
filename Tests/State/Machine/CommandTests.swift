// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Store

/// Commands as bytes and as applied: what was written is what is read, once.
@Suite struct CommandTests {
    typealias F = StateFixture

    /// One of every kind.
    static let changes: [Change] = plainChanges + keyChanges

    private static let keyChanges: [Change] =
        TrafficKey(bytes: Array(0..<32)).map { key in
            [Change.recordNodeKey(RecordNodeKey(node: "n", end: EncryptedEnd(key: key)))]
        } ?? []

    private static let plainChanges: [Change] = {
        let key = ObjectKey(namespace: "team", name: "web")
        let spec = ServiceSpec(
            name: "web", image: "web:1", imageDigest: "sha256:1", replicas: 2, command: ["a", "b c"],
            environment: ["MY_VAR": "1", "myVar": "2", "my_var": "3", "URL": "http://x/ü"], labels: ["App_Name": "x"],
            mounts: [
                MountSpec(source: .volume("data"), target: "/data"),
                MountSpec(source: .tmpfs(sizeBytes: 1 << 20), target: "/tmp"),
                MountSpec(source: .bind("/srv"), target: "/srv", readOnly: true),
            ], ports: [PortSpec(hostPort: nil, containerPort: 80, protocol: .udp)], restart: .onFailure)
        let status = TaskStatus(
            state: .running, ready: true, container: "t.1", pid: 5, restarts: 1, exitCode: 2,
            reason: Reason(.exited, "x", hint: "y"), startedAt: Timestamp(milliseconds: 1_700_000_000_123))
        return [
            .initializeCluster(InitializeCluster(clusterID: "c", ranges: .standard)),
            .putNode(F.node("n", subnet: "10.210.0.0/24")),
            .putApp(PutApp(spec: AppSpec(key: key, services: [spec]), condition: .version(.max))),
            .scaleService(ScaleService(app: key, service: "web", replicas: 3)),
            .restartApp(AppChange(app: key)), .deleteApp(AppChange(app: key)), .removeApp(AppChange(app: key)),
            .assignTasks(
                AssignTasks(tasks: [
                    NewTask(
                        id: "t", app: key, service: "web", generation: 1, node: "n", address: IPv4Address(value: 9))
                ])),
            .stopTasks(StopTasks(tasks: ["t"], reason: Reason(.replaced, "r"))),
            .recordTasks(RecordTasks(reports: [TaskReport(task: "t", status: status)])),
            .removeTasks(RemoveTasks(tasks: ["t"])),
            .endRollout(EndRollout(id: "deploy-1", outcome: .succeeded)),
            .endRollout(EndRollout(id: "deploy-1", outcome: .rolledBack)),
            .endRollout(EndRollout(id: "deploy-1", outcome: .failed(Reason(.crashLoop, "r"), task: "t"))),
            .putVolume(PutVolume(volume: key, node: nil)), .deleteVolume(VolumeChange(volume: key)),
            .removeVolume(VolumeChange(volume: key)),
            .putConfig(PutConfig(config: key, data: "\u{0}\"\n€", condition: .absent)),
            .putConfig(PutConfig(config: key, data: "", condition: .version(7))),
            .deleteConfig(DeleteConfig(config: key, condition: .none)), .compareState,
            .putAuthority(CertificateTests.authority("a")),
            .putJoinToken(
                JoinTokenRow(
                    id: "a", hash: "00", role: .observer, usesLeft: nil, createdAt: Timestamp(milliseconds: 1),
                    expiresAt: Timestamp(milliseconds: 2))),
            .removeJoinToken(JoinTokenChange(id: "a")),
            .admitNode(AdmitNode(token: "a", node: F.node("n", subnet: "10.210.0.0/24"))),
            .removeNode(NodeChange(node: NodeID("n"))),
            .setNode(
                SetNode(
                    node: NodeID("n"), availability: .drained, pin: .voter,
                    labels: ["Zone_Name": "x", "zoneName": nil, "zone_name": ""], addTaints: ["a=b"],
                    removeTaints: ["c"])),
            .setLiveness(SetLiveness(items: [.init(node: NodeID("n"), liveness: .suspect)])),
            .putAPIToken(
                APITokenRow(
                    id: "a", name: "ü", hash: "00", role: .operator, namespace: nil,
                    createdAt: Timestamp(milliseconds: 1), expiresAt: Timestamp(milliseconds: 2))),
            .removeAPIToken(APITokenChange(id: "a")), .setCluster(SetCluster(downAfterMilliseconds: 9_000)),
            .moveTasks(MoveTasks(tasks: ["t"], moving: true)), .giveMember(NodeChange(node: NodeID("n"))),
            .succeedCluster(SucceedCluster(clusterID: "new", previousClusterID: "old")),
            .rotateJoinToken(RotateJoinToken(id: "a", newID: "b", hash: "00")),
            .changeCertificates(.record(node: "n", CertificateTests.shown("s", "a", trusts: ["a", "b"]))),
            .changeCertificates(.renew(["n"])), .changeAuthority(.add(CertificateTests.authority("a"))),
            .changeAuthority(.issue("a")), .changeAuthority(.drop("a")),
            .putRegistryLogin(RegistryLoginRow(registry: "docker.io", username: "ü", sealedSecret: "AA==")),
            .removeRegistryLogin(RegistryLoginChange(registry: "docker.io")),
            .stopApp(AppChange(app: key)), .startApp(AppChange(app: key)),
            .rollBackApp(RollBackApp(app: key, release: 3)),
            .stageFile(StageFile(kind: .config, file: key, data: "text")),
            .beginVolumeMove(BeginVolumeMove(namespace: "team", volumes: ["ü"], to: NodeID("n"), totalBytes: 5)),
            .stepVolumeMove(StepVolumeMove(move: 3, from: .starting, to: .returning, reason: Reason(.exited, "x"))),
            .putVolumeBackup(
                PutVolumeBackup(
                    volume: key, rule: VolumeBackupRule(schedule: "@daily", directory: "/b", before: "x"),
                    zoneRule: "UTC0", nextAt: Timestamp(milliseconds: 1))),
            .recordVolumeBackup(
                RecordVolumeBackup(
                    volume: key, due: Timestamp(milliseconds: 1),
                    end: RecordVolumeBackup.End(
                        at: Timestamp(milliseconds: 1), next: nil, files: [], reason: Reason(.noSpace, "x")))),
            .putWeights(
                PutWeights(
                    weights: key,
                    source: WeightsSource(model: "a/M", endpoint: "https://h", revision: "main", commit: "c0"),
                    files: [WeightsFile(path: "ü", sizeBytes: 5, digest: "git:00")],
                    places: [PutWeights.Place(volume: "v", node: "n")], sealedToken: "AA==")),
            .changeWeights(
                ChangeWeights(
                    weights: key,
                    action: .record(volume: "v", version: 7, phase: .failed, reason: Reason(.noSpace, "x")))),
            .changeWeights(ChangeWeights(weights: key, action: .remove(unfinished: true))),
            .putBackupPlace(
                PutBackupPlace(
                    volume: key, place: "s3://b/p", bucket: BucketAccess(credentials: "keys", region: "eu"),
                    file: VolumeBackupFile(
                        at: Timestamp(milliseconds: 1), path: "s3://b/p/f", node: "n", bytes: 3, sha256: "00"))),
            .restoreVolume(RestoreVolume(volume: key, node: "n", step: .resumeBackups)),
            .recordOldCopy(RecordOldCopy(volume: key, node: "n")),
            .recordVolumeData(RecordVolumeData(volume: key, version: 3, finding: .found(id: "d1"))),
            .putVolumeProof(
                PutVolumeProof(
                    volume: key, proof: VolumeProof(at: Timestamp(milliseconds: 1), path: "/b/f", entries: 2))),
            .putSecret(PutSecret(secret: key, sealedData: "AA==")), .deleteSecret(SecretChange(secret: key)),
            .putJob(
                PutJob(namespace: "team", name: "job", spec: JobSpec(service: spec, after: ["a-1"], progressFile: "/p"))
            ),
            .startJob(JobChange(job: key)),
            .endJob(EndJob(job: key, state: .failed, exitCode: 3, reason: Reason(.exited, "x"))),
            .removeJob(JobChange(job: key)),
            .putCron(
                PutCron(
                    cron: key, schedule: "* * * * *", zone: "UTC", zoneRule: "UTC0", overlap: .wait,
                    windowMilliseconds: 5, spec: JobSpec(service: spec), nextAt: nil)),
            .setCron(SetCron(cron: key, paused: true, nextAt: nil)), .deleteCron(CronChange(cron: key)),
            .fireCron(
                FireCron(
                    cron: key, due: Timestamp(milliseconds: 1), at: Timestamp(milliseconds: 2), next: nil, isLate: true)
            ),
            .recordActs(
                RecordActs(acts: [
                    Act(
                        at: Timestamp(milliseconds: 1), actor: "ü", what: "put", kind: "app", namespace: "team",
                        name: "web")
                ])),
            .changeAlerts(
                ChangeAlerts(
                    present: [Alert(rule: "r", kind: "node", name: "n", message: "m")], over: ["a"], told: ["b"],
                    jobs: [ToldJobs(target: "t", place: JobEndPlace(index: 5, sub: 1))])),
            .answerAlert(AnswerAlert(id: "a", actor: "ann", silencedUntil: Timestamp(milliseconds: 1))),
            .switchAlertRule(SwitchAlertRule(rule: "r", isOn: false)),
            .putNotifyTarget(
                NotifyTargetRow(
                    name: "t", kind: .webhook, host: "h", sealedURL: "AA==", createdAt: Timestamp(milliseconds: 1),
                    events: [.alerts, .jobs])),
            .removeNotifyTarget(NotifyTargetChange(name: "t")),
            .putWebRoute(
                PutWebRoute(
                    address: WebAddress(domain: "a.example", path: "/"), namespace: "team",
                    spec: WebRouteSpec(app: "web", port: 80))),
            .removeWebRoute(WebRouteChange(address: WebAddress(domain: "a.example", path: "/b"), namespace: "team")),
            .putWebCertificate(
                WebCertificateRow(
                    name: "a.example", source: .local, sealed: "AA==", endsAt: Timestamp(milliseconds: 1),
                    triedAt: Timestamp(milliseconds: 1))),
            .setACME(SetACME(settings: ACMESettings(email: "a@example.com"))),
            .importState(ImportState(id: "ü", step: .stage(attempt: 7, part: 1, data: Data([0, 10, 255])))),
            .setDomain(SetDomain(name: "apps.example.com", servesUI: true, servesDNS: false)),
            .recordNodeEvent(NodeEvent(node: "n", what: "replaced", detail: "ü")), .correctTime,
            .setWebFronts(SetWebFronts(fronts: WebFronts(trustedIps: IPSubnet.everywhere))),
            .changeServiceSize(
                ChangeServiceSize(
                    app: key, service: "web",
                    step: .resize(
                        resize: .init(
                            rule: "{}", from: Resources(), to: Resources(cpuMillis: 50), replacesTasks: true,
                            reason: "ü")))),
            .recordScalingFault(RecordScalingFault(app: key, service: "web", reason: Reason(.exited, "ü"))),
            .putAutoscaler(
                PutAutoscaler(app: key, service: "web", rule: AutoscaleRequest(min: 1, max: 2, cpuPercent: 70))),
            .putNetworkPolicy(
                PutNetworkPolicy(
                    policy: key,
                    spec: NetworkPolicySpec(
                        to: PolicyTarget(app: "db", service: "db", port: HostPort(53, protocol: .udp)),
                        from: [.app("web", service: "api"), .namespace("ops"), .clients(IPSubnet.everywhere[1])]))),
            .removeNetworkPolicy(NetworkPolicyChange(policy: key)),
            .setNetworkDefault(SetNetworkDefault(namespace: "team", denies: true)),
            .changeEgress(
                .put(
                    policy: key,
                    spec: EgressPolicySpec(
                        from: PolicyTarget(app: "web", service: "api"),
                        to: [
                            PolicyGoal(.namespace("ops"), port: HostPort(53, protocol: .udp)),
                            PolicyGoal(.clients(IPSubnet.everywhere[1])),
                        ]))),
            .changeEgress(.setDefault(namespace: "team", denies: true)),
            .changeTenantPolicy(.remove(policy: key)),
            .putExternalService(
                PutExternalService(
                    service: key,
                    place: ExternalPlace(.name("db.example.org"), port: HostPort(5432, protocol: .tcp)))),
            .removeExternalService(ExternalServiceChange(service: key)),
            .putQuota(
                PutQuota(
                    namespace: "team",
                    limits: NamespaceQuota(cpuMillis: 500, memoryBytes: 1 << 40, apps: 0, tasks: 5, volumes: 1))),
            .removeQuota(QuotaChange(namespace: "team")),
            .pauseTasks(PauseTasks(tasks: ["t"], paused: true)),
            .reloadTasks(ReloadTasks(tasks: ["t"], generation: 2)),
            .changeService(ChangeService(app: key, service: "web", action: .stop)),
            .passReleaseCommand(PassReleaseCommand(app: key, service: "web", task: "t")),
            .switchTraffic(SwitchTraffic(app: key, rollout: "deploy-1")),
            .guideRollout(GuideRollout(app: key, step: .take(.pause))),
            .recordDevices(
                RecordDevices(
                    node: NodeID("n"),
                    devices: [NodeDevice(name: "x.com/y=0", aliases: ["x.com/y=Ü"], model: "ü", memoryBytes: 5)])),
            .guideRollout(GuideRollout(app: key, step: .rest(Reason(.crashLoop, "x")), rollout: "deploy-1")),
            .renameApp(RenameApp(app: key, name: "shop")),
            .renameVolume(RenameVolume(volume: key, name: "shop", isDone: true)),
            .putLogTarget(
                LogTargetRow(
                    name: "t", kind: .lokiTLS, host: "h", sealed: "AA==", apps: ["web"], namespaces: ["team"],
                    createdAt: Timestamp(milliseconds: 1))),
            .removeLogTarget(LogTargetChange(name: "t")),
            .changeRecords(
                ChangeRecords([
                    ChangeRecords.Item(
                        kind: "k", name: "a", value: "{}", sealed: "AA==", condition: .absent,
                        label: RecordLabel(
                            namespace: "n", owner: "node:a", level: 6, limits: RecordLimits(keepNewest: 5))),
                    ChangeRecords.Item(kind: "k", name: "b", condition: .version(3)),
                ])),
        ]
    }()

    @Test func `every kind of command comes back from its bytes as it was`() throws {
        var kinds: Set<[UInt8]> = []
        for change in Self.changes {
            let command = Command(request: "r", at: Timestamp(milliseconds: 1_700_000_000_001), change: change)
            let bytes = try command.encoded()
            try expectEqual(Command(decoding: bytes), command)
            expectEqual(Array(bytes.prefix(2)), [0, 2])
            kinds.insert(Array(bytes[2..<4]))
            let anonymous = Command(at: Timestamp(milliseconds: 0), change: change)
            try expectEqual(Command(decoding: anonymous.encoded()), anonymous)
        }
        let ranges: [ClosedRange<UInt16>] = [
            1...25, 30...33, 35...36, 40...41, 46...46, 55...56, 60...62, 70...71, 80...88, 90...94, 100...110,
            112...134, 140...140, 200...202, 210...210, 220...220, 230...231, 240...240, 260...260, 270...271,
        ]
        expectEqual(kinds, Set(ranges.joined().map { [UInt8($0 >> 8), UInt8($0 & 255)] }))
    }

    @Test func `a kind, a version or a body this build does not know is an error that names it`() throws {
        let good = try Command(at: Timestamp(milliseconds: 0), change: Self.changes[3]).encoded()
        for (place, value) in [(1, UInt8(1)), (3, 19), (3, 0), (2, 127), (4, 255), (12, 255), (14, 0)] {
            var bytes = good
            bytes[place] = value
            #expect(throws: Command.Unknown.self) { try Command(decoding: bytes) }
        }
        #expect(throws: Command.Unknown.self) { try Command(decoding: [0, 2, 0]) }
        #expect(throws: Command.Unknown.self) { try Command(decoding: Array(good.dropLast())) }
    }

    @Test func `a leader stamps a command without reading it`() throws {
        for change in Self.changes {
            let early = Command(request: "r", at: Timestamp(milliseconds: 5), change: change)
            var bytes = try early.encoded()
            let late = Timestamp(milliseconds: 1_800_000_000_123)
            expectEqual(Command.time(of: bytes), early.at)
            #expect(Command.stamp(&bytes, at: late))
            expectEqual(Command.time(of: bytes), late)
            try expectEqual(Command(decoding: bytes), Command(request: "r", at: late, change: change))
            // A clock that is off beyond all years still gives a command everybody can read.
            #expect(Command.stamp(&bytes, at: Timestamp(milliseconds: .min)))
            try expectEqual(Command(decoding: bytes).at, Timestamp(milliseconds: 0))
        }
        for var bytes: [UInt8] in [[], [0, 2], [0, 1] + [UInt8](repeating: 0, count: 30)] {
            let before = bytes
            #expect(!Command.stamp(&bytes, at: Timestamp(milliseconds: 1)))
            expectEqual(bytes, before)
            expectEqual(Command.time(of: bytes), nil)
        }
    }

    @Test(arguments: UInt64(1)...8)
    func `any bytes are a command or unknown, and what is read is written as it was`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let valid = try Self.changes.map {
            try Command(request: "request", at: Timestamp(milliseconds: 1_700_000_000_000), change: $0).encoded()
        }
        var commands = 0
        for _ in 0..<1_500 {
            var bytes = valid[Int.random(in: 0..<valid.count, using: &random)]
            for _ in 0...Int.random(in: 0..<3, using: &random) where !bytes.isEmpty {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                switch Int.random(in: 0..<5, using: &random) {
                case 0: bytes[place] = UInt8.random(in: 0...255, using: &random)
                case 1: bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                case 2: bytes.removeSubrange(place...)
                case 3: bytes.insert(UInt8.random(in: 0...255, using: &random), at: place)
                default: bytes.remove(at: place)
                }
            }
            do {
                let command = try Command(decoding: bytes)
                try expectEqual(Command(decoding: command.encoded()), command, "seed \(seed): \(bytes)")
                commands += 1
            } catch let error as Command.Unknown {
                #expect(!error.detail.isEmpty)
            }
        }
        // Many mutations hit the time, the request id or a text.
        #expect(commands > 30)
    }

    @Test func `a request id too long for the log is refused when it is proposed`() throws {
        let command = Command(
            request: String(repeating: "r", count: Command.requestBytesMax + 1), at: Timestamp(milliseconds: 0),
            change: .compareState)
        #expect(throws: Problem.self) { try command.encoded() }
    }

    @Test func `names of variables and labels survive the way through the state`() throws {
        let fixture = try F()
        try fixture.apply(Self.changes[2])
        // The condition names a version that is not there.
        guard case .putApp(var put) = Self.changes[2] else {
            Issue.record("the third example is not an app")
            return
        }
        put.condition = .none
        try fixture.apply(.putApp(put))
        let spec = try #require(try fixture.state.read { try $0.services(namespace: "team", app: "web") }.first?.spec)
        expectEqual(spec.environment, put.spec.services[0].environment)
        expectEqual(spec.labels, ["App_Name": "x"])
        expectEqual(spec.mounts, put.spec.services[0].mounts)
    }

    @Test func `the same request id answers the same and changes nothing`() async throws {
        let fixture = try F()
        let key = ObjectKey(name: "c")
        let first = try fixture.apply(
            .putConfig(PutConfig(config: key, data: "1", condition: .absent)), request: "one")
        let refused = try fixture.apply(
            .putConfig(PutConfig(config: key, data: "2", condition: .absent)), request: "two")
        let unchanged = try fixture.apply(.putVolume(PutVolume(volume: key, node: nil)))
        expectEqual(unchanged.outcome, .done(.created))
        let again = try fixture.apply(.putVolume(PutVolume(volume: key, node: nil)), request: "three")
        expectEqual(again.outcome, .done(.unchanged))
        let before = try await fixture.dump().filter { !$0.hasPrefix("meta") }
        for (request, answer) in [("one", first), ("two", refused), ("three", again)] {
            let repeated = try fixture.apply(
                .putConfig(PutConfig(config: key, data: "other", condition: .none)), request: request)
            expectEqual(repeated.outcome, answer.outcome, "\(request)")
            expectEqual(repeated.version, answer.index, "\(request)")
            #expect(repeated.index > answer.index)
        }
        try await expectEqual(fixture.dump().filter { !$0.hasPrefix("meta") }, before)
    }

    @Test func `an answer with a rollout comes again as it was`() throws {
        let fixture = try F()
        let first = try fixture.apply(F.put("x", [F.service("a")]), request: "r")
        let again = try fixture.apply(F.put("x", [F.service("a", image: "other")]), request: "r")
        expectEqual(again.outcome, .done(.rollout(id: "deploy-2", created: true)))
        expectEqual(again.outcome, first.outcome)
    }

    @Test func `answers are forgotten after an hour of log time`() async throws {
        let fixture = try F()
        let put = Change.putConfig(PutConfig(config: ObjectKey(name: "c"), data: "", condition: .none))
        for number in 0..<5 { try fixture.apply(put, request: "r\(number)", after: 1_800_000) }
        while fixture.log.count < 64 { try fixture.apply(put) }
        let kept = try await fixture.state.query("SELECT id FROM requests ORDER BY id").rows
        expectEqual(kept, [[.text("r3")], [.text("r4")]])
    }

    @Test func `answers and events are bounded by count, too`() async throws {
        let state = try StateMachine(path: nil)
        let put = Change.putConfig(PutConfig(config: ObjectKey(name: "c"), data: "", condition: .none))
        let at = Timestamp(milliseconds: 1)
        var index: UInt64 = 0
        func apply(_ request: String?) throws {
            index += 1
            _ = try state.apply([
                .init(index: index, term: 1, command: Command(request: request, at: at, change: put))
            ])
        }
        for number in 0..<200 { try apply("early \(number)") }
        func pass(_ end: UInt64) throws {
            _ = try state.apply((index + 1...end).map { .init(index: $0, term: 1, command: nil) })
            index = end
        }
        try pass(50_200)
        let compacted = try await state.read { try $0.meta().eventsCompacted }
        expectEqual(compacted, 50_176 - 50_000)
        try await expectEqual(
            state.query("SELECT min(log_index), count(*) FROM events").rows,
            [
                [.integer(177), .integer(24)]
            ])
        try await expectEqual(state.query("SELECT count(*) FROM requests").rows, [[.integer(200)]])
        try pass(100_200)
        try await expectEqual(state.query("SELECT count(*) FROM events").rows, [[.integer(0)]])
        try await expectEqual(
            state.query("SELECT min(applied_index), count(*) FROM requests").rows,
            [
                [.integer(161), .integer(40)]
            ])
    }

    @Test func `entries already applied are skipped and index and rows move together`() async throws {
        let fixture = try F()
        for number in 1...5 {
            try fixture.apply(.putConfig(PutConfig(config: ObjectKey(name: "c\(number)"), data: "", condition: .none)))
        }
        let before = try await fixture.dump()
        let (results, touched) = try fixture.state.apply(fixture.log)
        #expect(results.isEmpty)
        #expect(touched.isEmpty)
        try await expectEqual(fixture.dump(), before)
    }

    @Test func `replaying a log gives the same rows whatever the batches are`() async throws {
        let fixture = try F()
        try fixture.apply(F.put("x", [F.service("a", volumes: ["v"]), F.service("b", ports: [F.port(nil)])]))
        try fixture.assign("x", "a", id: "a1", offset: 2)
        try fixture.record("a1", TaskStatus(state: .running, ready: true, container: "a1.0", pid: 3))
        try fixture.endRollout("x", .succeeded)
        try fixture.apply(F.put("x", [F.service("a", image: "web:2")]), request: "r")
        try fixture.apply(F.put("y", [F.service("y", ports: [F.port(8080)])]))
        try fixture.fail("x")
        try fixture.endRollout("x", .rolledBack)
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "y"))))
        try fixture.apply(.removeApp(AppChange(app: ObjectKey(name: "y"))))
        let expected = try await fixture.dump()
        for size in [1, 3, 100] {
            let replica = try StateMachine(path: nil)
            for start in stride(from: 0, to: fixture.log.count, by: size) {
                // Half of each batch comes twice, as after a crash.
                _ = try replica.apply(
                    Array(fixture.log[max(0, start - size / 2)..<min(start + size, fixture.log.count)]))
            }
            try await expectEqual(F.dump(replica), expected, "batches of \(size)")
        }
    }

    @Test func `a change that contradicts the state is refused and the next one applies`() throws {
        let fixture = try F()
        try expectEqual(fixture.refusal(.putNode(F.node("node2", subnet: "10.210.0.0/24")))?.code, .conflict)
        try expectEqual(fixture.apply(.putNode(F.node("node2", subnet: "10.210.1.0/24"))).outcome, .done(.changed))
    }
}
