// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Orchestrator
internal import Store
internal import TestSupport

/// What happens to a fleet.
extension Fleet {
    // MARK: - Beginning

    func addNode() {
        nodesMade += 1
        let number = nodesMade
        let id = NodeID("n\(1000 + number)")
        let subnet = IPv4Subnet(IPv4Address(value: 10 << 24 | 210 << 16 | UInt32(number) << 8), prefix: 24)
        propose(
            .putNode(
                NodeRow(
                    id: id, name: "node-\(1000 + number)", member: UInt64(number), address: "10.0.0.1", subnet: subnet,
                    cpuMillis: 16_000, memoryBytes: 32 << 30, version: "1")))
        var labels = ["zone": ["a", "b", "c"][number % 3], "rack": "r\(number % 10)"]
        if number % 4 != 0 { labels["disk"] = number.isMultiple(of: 2) ? "ssd" : "hdd" }
        propose(.setNode(SetNode(node: id, labels: labels, addTaints: number % 12 == 0 ? ["gpu"] : [])))
        if let key = TrafficKey(bytes: Array(repeating: UInt8(truncatingIfNeeded: number), count: TrafficKey.byteCount))
        {
            propose(.recordNodeKey(RecordNodeKey(node: id, end: EncryptedEnd(key: key))))
        }
        let machine = Machine(id: id, name: "node-\(1000 + number)")
        machines[id] = machine
        wake(machine, after: 1)
    }

    /// Some apps write one volume, and some a volume for each replica.
    private static func replicasMax(_ number: Int) -> Int {
        switch number % 8 {
        case 7: 1
        case 5: 8
        case 6 where number % 16 == 6: 2
        default: 1_000
        }
    }

    private static func rules(_ number: Int) -> UpdateRules {
        if number % 12 == 2, number % 40 != 10 { return UpdateRules(mode: .blueGreen, keepOldMilliseconds: 300) }
        return UpdateRules(
            parallelism: number % 4 * 3, delayMilliseconds: number % 3 == 0 ? 200 : nil,
            order: number % 5 == 0 ? .stopFirst : nil)
    }

    /// An app of one service; which demands it makes follows from its number.
    func deploy(_ number: Int, replicas: Int, release: Int = 1) {
        var placement = Placement()
        if number % 7 == 1 { placement.constraints.append("node.labels.zone == a") }
        if number % 5 == 2 { placement.constraints.append("node.labels.disk != hdd") }
        if number % 6 == 3 { placement.tolerations = ["gpu"] }
        if number % 4 == 1 { placement.spread = ["rack"] }
        if number % 9 == 4, placement.constraints.isEmpty { placement.maxReplicasPerNode = max(2, replicas / 15) }
        var mounts: [MountSpec] = []
        if number % 8 == 7 { mounts = [MountSpec(source: .volume("data-\(number)"), target: "/data")] }
        if number % 8 == 5 { mounts = [MountSpec(source: .volume("own-\(number)-{replica}"), target: "/data")] }
        if number % 16 == 6 { mounts = [MountSpec(source: .bind("/srv/\(number)"), target: "/data")] }
        let isGlobal = number % 40 == 10
        let name = "app-\(number)"
        var spec = ServiceSpec(
            name: name, image: "web:\(release)", imageDigest: "sha256:\(release)",
            replicas: isGlobal ? 1 : min(replicas, Self.replicasMax(number)), mounts: mounts,
            resources: Resources(
                reservedCpuMillis: number % 3 == 0 ? 50 : nil, reservedMemoryBytes: number % 2 == 0 ? 64 << 20 : nil),
            placement: placement.isEmpty ? nil : placement, mode: isGlobal ? .global : nil,
            update: number % 6 == 2 ? Self.rules(number) : nil,
            beforeRelease: number % 10 == 8 ? ReleaseCommand(command: ["migrate"], timeoutMilliseconds: 60_000) : nil)
        let file = number % 4 == 3 ? ReleaseFile(kind: .config, name: "\(name).conf", data: "\(release)") : nil
        spec.configs = file.map { [FileSpec(name: $0.name, target: "/conf")] }
        if number % 5 == 1 {
            for role in PodContainer.Role.allCases {
                spec.add(ServiceSpec(name: role.rawValue, image: "\(role.rawValue):1"), as: role)
            }
        }
        if number % 3 != 1 {
            // Each release changes one route, adds one and removes one.
            let route = WebRouteSpec(app: name, port: UInt16(80 + release % 1_000))
            spec.routes = ["\(name).example", "\(name).example/\(release)"].map {
                DeclaredRoute(address: $0, spec: route)
            }
        }
        var deploy = PutApp(spec: AppSpec(key: ObjectKey(name: name), services: [spec]))
        deploy.files = file.map { [$0] }
        propose(.putApp(deploy))
    }

    /// As many apps as it takes.
    func deployAll() {
        var left = size.tasks
        var number = 0
        while left > 0 {
            number += 1
            let replicas = min(left, Self.replicasMax(number), Int.random(in: 20...200, using: &random))
            deploy(number, replicas: replicas)
            left -= replicas
        }
        appsMade = number
        admitTenant()
        for number in 1...size.schedules { schedule(number) }
    }

    /// A namespace whose one app fills its quota.
    private func admitTenant() {
        let app = FleetCheck.tenantApp
        var limits = NamespaceQuota(tasks: FleetCheck.tenantTasks)
        limits.configs = 1
        propose(.putQuota(PutQuota(namespace: app.namespace, limits: limits)))
        propose(
            .putAPIToken(
                APITokenRow(
                    id: "tenant", name: "", hash: "00", role: .operator, namespace: app.namespace, createdAt: time,
                    expiresAt: time + 86_400_000)))
        propose(.changeTenantPolicy(.setEgressDefault(namespace: app.namespace, denies: true)))
        deployAsTenant()
    }

    /// Each time a new release, which wants to replace all tasks at once.
    private func deployAsTenant() {
        let app = FleetCheck.tenantApp
        let spec = ServiceSpec(
            name: app.name, image: "web:\(now)", imageDigest: "sha256:\(now)", replicas: FleetCheck.tenantTasks,
            update: UpdateRules(parallelism: 0))
        propose(.putApp(PutApp(spec: AppSpec(key: app, services: [spec]))))
        // The sample rate is a fraction, which must survive the encoding of the command.
        var route = WebRouteSpec(app: app.name, port: 80)
        route.traceSampleRate = 1 / Double(now + 3)
        let address = WebAddress(domain: "tenant.example", path: "/")
        propose(.putWebRoute(PutWebRoute(address: address, namespace: app.namespace, spec: route)))
    }

    private static func work(copies: Int) -> ServiceSpec {
        ServiceSpec(name: "job", image: "job:1", imageDigest: "sha256:1", replicas: copies, restart: .no)
    }

    private func schedule(_ number: Int) {
        let overlap = JobOverlap.allCases[number % JobOverlap.allCases.count]
        propose(
            .putCron(
                PutCron(
                    cron: ObjectKey(name: "cron-\(number)"), schedule: "* * * * *", zone: "UTC",
                    zoneRule: ZoneRule.utc.description, overlap: overlap, windowMilliseconds: nil,
                    spec: JobSpec(service: Self.work(copies: 1), retries: 1, retryPauseMilliseconds: 200),
                    nextAt: time + 10_000)))
    }

    private func runJob() {
        let copies = Int.random(in: 1...5, using: &random)
        let spec = JobSpec(
            service: Self.work(copies: copies), parallel: Bool.random(using: &random) ? 2 : nil,
            retries: Int.random(in: 0...3, using: &random), retryPauseMilliseconds: 200,
            priority: Int.random(in: -1...1, using: &random))
        jobsAsked += 1
        let request = "run-\(jobsAsked)"
        books.ask(request)
        ask(PutJob(namespace: "default", name: "job", spec: spec), as: request)
    }

    /// People cancel what ran when they looked.
    private func cancelJob() throws {
        let running = try state.read { try $0.jobs(state: .running, limit: 50) }
        guard let job = running.randomElement(using: &random) else { return }
        put(.cancels(job.key), after: UInt64.random(in: 1...3_000, using: &random))
    }

    // MARK: - Trouble

    private func any(_ fits: (Machine) -> Bool) -> Machine? {
        machines.values.filter { !$0.isRemoved && check.nodes[$0.id] != nil && fits($0) }.sorted { $0.id < $1.id }
            .randomElement(using: &random)
    }

    func churn() throws {
        if size.jobs > 0, random.oneIn(20) { try changeLeader() }
        try restoreLostVolume()
        try claimNextNumber()
        try resizeAService()
        try exchangeToken()
        let absent = machines.values.count { !$0.isRemoved && (!$0.isUp || !$0.isReachable) }
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<8:
            // Some apps grow and shrink, others change.
            let number = Int.random(in: 1...appsMade, using: &random)
            let most = min(150, Self.replicasMax(number))
            if most > 1, number % 40 != 10 {
                propose(
                    .scaleService(
                        ScaleService(
                            app: ObjectKey(name: "app-\(number)"), service: "app-\(number)",
                            replicas: Int.random(in: 0...most, using: &random))))
            }
        case 8..<11:
            deployAsTenant()
            let number = Int.random(in: 1...appsMade, using: &random)
            deploy(
                number, replicas: Int.random(in: 5...60, using: &random), release: Int.random(in: 1...9, using: &random)
            )
        case 11..<13:
            propose(
                .deleteApp(
                    AppChange(app: ObjectKey(name: "app-\(Int.random(in: 1...appsMade, using: &random))"))))
        case 13..<25 where absent < size.nodes / 8:
            guard let machine = any({ $0.isUp }) else { return }
            stops += 1
            if Bool.random(using: &random) { machine.losePower() } else { machine.stop() }
        case 25..<45:
            guard let machine = any({ !$0.isUp }) else { return }
            machine.isUp = true
            try catchUp(machine)
            wake(machine, after: 1)
        case 45..<55 where absent < size.nodes / 8:
            guard let machine = any({ $0.isReachable }) else { return }
            // Cut off both ways, or only one.
            let way = Int.random(in: 0..<3, using: &random)
            machine.hears = way == 1
            machine.isHeard = way == 2
        case 55..<70:
            guard let machine = any({ !$0.isReachable }) else { return }
            machine.hears = true
            machine.isHeard = true
            try catchUp(machine)
        case 70..<74: setAvailability(.cordoned, of: .active)
        case 74..<77: setAvailability(.drained, of: .active)
        case 77..<84:
            setAvailability(.active, of: Bool.random(using: &random) ? .cordoned : .drained)
        case 84..<86 where check.nodes.count > size.nodes * 9 / 10:
            guard let machine = any({ _ in true }) else { return }
            propose(.removeNode(NodeChange(node: machine.id)))
        case 86..<89 where nodesMade < 250 && check.nodes.count < size.nodes * 11 / 10: addNode()
        case 89..<90: try changeLeader()
        case 90..<92:
            guard let machine = any({ _ in true }) else { return }
            let zone = ["a", "b", "c"].randomElement(using: &random) ?? "a"
            propose(.setNode(SetNode(node: machine.id, labels: ["zone": zone])))
        case 92..<95:
            let key = ObjectKey(name: "app-\(Int.random(in: 1...appsMade, using: &random))")
            let isStopped = try state.read { try $0.stopTime(of: key) } != nil
            propose(isStopped ? .startApp(AppChange(app: key)) : .stopApp(AppChange(app: key)))
        case 95..<98:
            runJob()
            try cancelJob()
        default:
            guard let machine = any({ $0.isUp && !$0.containers.isEmpty }),
                let victim = machine.running.map(\.id).sorted().randomElement(using: &random),
                let observation = machine.exit(victim, code: 137, at: time)
            else { return }
            put(.observed(machine.id, life: machine.life, observation), after: 2)
        }
    }

    /// People restore some of the lost volumes on another node, and wait for the node of the others.
    private func restoreLostVolume() throws {
        let now = time
        let restore: (key: ObjectKey, node: NodeID)? = try state.read { state in
            guard stops.isMultiple(of: 3),
                let key = try state.lostVolumes().map(\.volume.key).first(where: {
                    !["standby", DataBooks.namespace].contains($0.namespace)
                }),
                let node = try VolumeRecovery.target(for: key, preferred: nil, in: state, now: now)
            else { return nil }
            return (key, node.id)
        }
        guard let restore else { return }
        for step in [RestoreVolume.Step.begin, .commit] {
            propose(.restoreVolume(RestoreVolume(volume: restore.key, node: restore.node, step: step)))
        }
    }

    private func setAvailability(_ next: NodeRow.Availability, of current: NodeRow.Availability) {
        guard let machine = any({ check.nodes[$0.id]?.availability == current }) else { return }
        propose(.setNode(SetNode(node: machine.id, availability: next)))
    }

    /// Those that are to have no tasks.
    func stoppedApps() throws -> Set<ObjectKey> {
        try state.read { state in Set(try state.apps().map(\.key).filter { try state.stopTime(of: $0) != nil }) }
    }

    // MARK: - Healing

    /// What failed is tried again, as people do once the trouble is over.
    func tryAgain() throws {
        let failed = try state.read { state in
            try state.apps().filter { app in
                try !app.deleting && state.stopTime(of: app.key) == nil && state.rollout(app: app.key)?.state == .failed
            }.map(\.key)
        }
        for key in failed { propose(.restartApp(AppChange(app: key))) }
    }

    /// Everything answers again; nodes stay cordoned and drained.
    func heal() throws {
        isChurning = false
        for machine in machines.values.sorted(by: { $0.id < $1.id }) where !machine.isRemoved {
            machine.hears = true
            machine.isHeard = true
            machine.isUp = true
            try catchUp(machine)
            wake(machine, after: 1)
        }
    }
}

extension Fleet {
    /// From nothing to a full fleet, through trouble, to a healed one.
    /// - Parameter filled: called when it is full.
    /// - Throws: `Violation`.
    func live(filled: () -> Void = {}) throws {
        func settle(_ milliseconds: UInt64, _ what: String) throws {
            var difference: String?
            let isDone = try run(milliseconds: milliseconds) {
                difference = try check.difference(of: self)
                if difference != nil { try tryAgain() }
                return difference == nil
            }
            guard isDone else {
                throw Violation(.fleetSettles, "\(what), \(milliseconds / 1_000) s later: \(difference ?? "?")")
            }
        }
        for _ in 0..<size.nodes { addNode() }
        _ = try run(milliseconds: 500) { false }
        deployAll()
        _ = try run(milliseconds: 500) { false }
        try settle(120_000, "deployed")
        filled()
        try addStandbys()
        addIdentifiedVolumes()
        isChurning = true
        for _ in 0..<size.jobs { runJob() }
        put(.churn, after: 1)
        _ = try run(milliseconds: size.seconds * 1_000) { false }
        try heal()
        try settle(300_000, "healed")
    }
}

/// - Returns: the status of the process.
func runFleet(_ arguments: [String]) -> Int32 {
    let seed = Simulate.number("--seed", arguments, or: 1)
    var size = Fleet.Size()
    size.nodes = Int(Simulate.number("--nodes", arguments, or: 100))
    size.tasks = Int(Simulate.number("--tasks", arguments, or: 10_000))
    size.seconds = Simulate.number("--seconds", arguments, or: size.seconds)
    size.jobs = Int(Simulate.number("--jobs", arguments, or: 0))
    size.schedules = max(1, Int(Simulate.number("--schedules", arguments, or: 5)))
    let clock = ContinuousClock()
    let begun = clock.now
    do {
        let fleet = try Fleet(seed: seed, size: size)
        do {
            var filledAt: UInt64 = 0
            var filledIn = Duration.zero
            try fleet.live { (filledAt, filledIn) = (fleet.now, clock.now - begun) }
            say(
                "fleet SEED=\(seed) holds: \(size.nodes) nodes, \(fleet.check.placed) tasks placed, full after \(filledAt) ms, "
                    + "\(fleet.books.endedCount) jobs over, \(fleet.leaderChanges) leaders and \(fleet.stops) nodes stopped, "
                    + "\(fleet.standbys.failovers) volume failovers, \(fleet.steps) steps, trace \(String(fleet.trace, radix: 16))"
            )
            // Apart from the line above, which is the same whenever the seed is.
            say("in \(clock.now - begun), \(filledIn) of it until it was full")
            return 0
        } catch let violation as Violation {
            say("SEED=\(seed) \(violation) at \(fleet.now) ms; replay: simulate fleet --seed \(seed)")
            return 1
        }
    } catch {
        say("SEED=\(seed) \(error)")
        return 1
    }
}
