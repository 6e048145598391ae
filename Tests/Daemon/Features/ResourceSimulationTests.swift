// SPDX-License-Identifier: Apache-2.0
import BaseText
import Model
import Raft
import ResourceAPI
import ResourcePlan
import Store
import Testing

/// Writers and garbage collectors decide from the real state. Their commands arrive late, in any order, or never.
struct ResourceSimulationTests {
    @Test func `resources keep their invariants with concurrent writers and crashes`() throws {
        var seen: Set<String> = []
        for seed in UInt64(1)...6 {
            let world: ResourceWorld = try ResourceWorld(seed: seed)
            do { try world.run(steps: 900) } catch { Issue.record("seed \(seed): \(error)") }
            seen.formUnion(world.seen)
        }
        let expected: Set<String> = ["conflict", "quota", "denied", "collected resource", "collected app", "undefined"]
        #expect(expected.subtracting(seen).isEmpty, "the simulation must reach all of them")
    }
}

private final class ResourceWorld {
    struct Broken: Error { var what: String }

    private enum Purpose {
        case other
        case increment(uid: String)
        case restrictedDelete(uid: String)
        case collect
    }

    private static let names: [String] = ["a", "b", "c", "d", "e", "f"]
    private static let quota: Int64 = 5
    /// The restricted caller may not delete this app.
    private static let protected: String = "vault"

    private let state: StateMachine
    private var random: SplitMix64
    private var index: UInt64 = 0
    private var inFlight: [(change: Change, purpose: Purpose)] = []
    private var collectors: [GarbageCollector] = [GarbageCollector(), GarbageCollector()]
    /// The resources, until the next command applies. Parsing them takes most of the test's time.
    private var parsed: [Resource]?
    private var increments: [String: Int64] = [:]
    /// A watch for the label `on=yes`, and the resources that its events add up to.
    private var watch: ResourceWatch?
    private var position: UInt64 = 0
    private var mirror: [String: JSONValue] = [:]
    private(set) var seen: Set<String> = []

    private var now: Timestamp { Timestamp(milliseconds: 1_700_000_000_000 + Int64(index) * 10) }

    init(seed: UInt64) throws {
        state = try StateMachine(path: nil)
        random = SplitMix64(seed: seed)
        var limits: NamespaceQuota = NamespaceQuota()
        limits.resources = Self.quota
        let setup: [Change] = [
            .putNode(Self.node), .raiseLevel(RaiseLevel(level: .newest)),
            .putQuota(PutQuota(namespace: "default", limits: limits)),
        ]
        for change in setup { try commit(change, .other) }
    }

    private static let node: NodeRow = NodeRow(
        id: NodeID("node1"), name: "node1", member: 1, address: "127.0.0.1", subnet: AddressRanges.standard.containers,
        cpuMillis: 2000, memoryBytes: 1 << 30, version: BuildInfo.version)

    func run(steps: Int) throws {
        for _ in 0..<steps {
            switch below(20) {
            case 0..<8: do { try propose() } catch is Problem { continue }
            case 8..<10: try collect(by: below(2))
            case 10:
                // A node crashes: a command is lost, and a new leader starts with an empty collector.
                if !inFlight.isEmpty { inFlight.remove(at: below(inFlight.count)) }
                collectors[below(2)] = GarbageCollector()
            case 11: try follow()
            default:
                guard !inFlight.isEmpty else { continue }
                let next: (change: Change, purpose: Purpose) = inFlight.remove(at: below(inFlight.count))
                try commit(next.change, next.purpose)
            }
        }
        try settle()
    }

    private func below(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
    private func check(_ holds: Bool, _ what: String) throws {
        if !holds { throw Broken(what: "\(what) at index \(index)") }
    }
    private func target(_ name: String) -> ResourcePlanner.Target {
        ResourcePlanner.Target(kind: "Box", namespace: "default", name: name)
    }
    private func resources() throws -> [Resource] {
        if let parsed { return parsed }
        let all: [Resource] = try state.read { try $0.resources(of: "boxes", namespace: nil) }.map(\.resource)
        parsed = all
        return all
    }
    private func owned() throws -> [OwnedApp] {
        try state.read { view in try view.ownedApps(namespace: nil).map(\.app).filter { try view.row(of: $0) != nil } }
    }

    private func decide<Value: Sendable>(
        _ purpose: Purpose = .other, isRestricted: Bool = false, _ body: (ResourcePlanner) throws -> Decision<Value>
    ) throws {
        let rights: ResourcePlanner.Rights = ResourcePlanner.Rights(isBound: isRestricted, isRestricted: isRestricted)
        let id: String = String(random.next())
        let decision: Decision<Value> = try state.read {
            try body(ResourcePlanner($0, now: now, id: id, rights: rights))
        }
        guard !decision.apps.contains(ObjectKey(name: Self.protected)) else { return _ = seen.insert("denied") }
        if let change = decision.change { inFlight.append((.changeRecords(change), purpose)) }
    }

    private func propose() throws {
        let name: String = Self.names[below(Self.names.count)], other: String = Self.names[below(Self.names.count)]
        let current: Resource? = try resources().first { $0.name == name }
        let app: ObjectKey = ObjectKey(name: below(2) == 0 ? Self.protected : "web")
        let owner: JSONValue = ["kind": "Box", "name": .text(other)]
        func write(_ mode: ResourceWrite, _ body: JSONValue, _ purpose: Purpose = .other) throws {
            try decide(purpose) { try $0.write(mode, body, to: target(name)) }
        }
        switch below(20) {
        case 0:
            let size: JSONValue = ["type": "integer", "maximum": .integer(Int64(1 + below(3)))]
            let schema: JSONValue = ["properties": ["size": size, "n": ["type": "integer", "default": 0]]]
            try decide { try $0.define(try DefinitionDraft(["kind": "Box", "schema": schema])) }
        case 1 where below(5) == 0:
            let cascades: Bool = below(2) == 0
            try decide { try $0.undefine("Box", cascades: cascades) }
        case 1..<5: try write(.apply, ["spec": ["size": .integer(Int64(below(4)))]])
        case 5 where current == nil: try write(.put, ["metadata": ["ownerReferences": [owner]]])
        case 5..<9:
            let kept: [JSONValue] = current?.json["metadata"]?["ownerReferences"]?.array ?? []
            try write(.patch, ["metadata": ["ownerReferences": .array(kept.suffix(below(2)) + [owner])]])
        case 9:
            guard let current else { return }
            let next: Int64 = (current.content["spec"]?["n"]?.integer ?? 0) + 1
            let body: JSONValue = [
                "metadata": ["resourceVersion": .text(String(current.version))], "spec": ["n": .integer(next)],
            ]
            try write(.patch, body, .increment(uid: current.uid))
        case 10: try write(.patchStatus, ["status": ["seen": .integer(Int64(index))]])
        case 11: try write(.patch, ["metadata": ["labels": ["on": below(2) == 0 ? "yes" : "no"]]])
        case 12: try write(.patch, ["metadata": ["finalizers": below(2) == 0 ? ["example.com/hold"] : []]])
        case 13, 14:
            let cascade: Cascade = Cascade.allCases[below(3)], isRestricted: Bool = below(3) > 0
            let purpose: Purpose =
                isRestricted && cascade != .orphan ? .restrictedDelete(uid: current?.uid ?? "") : .other
            try decide(purpose, isRestricted: isRestricted) { try $0.delete(target(name), cascade: cascade) }
        case 15: try decide { try $0.own(app: app.name, by: target(name)) }
        case 16, 17:
            // An owner gets a dependent while it is deleted. Random choice alone rarely brings the two together.
            if below(2) == 0 {
                try write(current == nil ? .put : .patch, ["metadata": ["ownerReferences": [owner]]])
            } else {
                try decide { try $0.own(app: Self.protected, by: target(other)) }
            }
            let uid: String = try resources().first { $0.name == other }?.uid ?? ""
            try decide(.restrictedDelete(uid: uid), isRestricted: true) {
                try $0.delete(target(other), cascade: .foreground)
            }
        case 18:
            let service: ServiceSpec = ServiceSpec(name: "web", image: "web:1", imageDigest: "sha256:1", replicas: 1)
            try commit(.putApp(PutApp(spec: AppSpec(key: app, services: [service]), condition: .absent)), .other)
        default:
            if below(3) == 0 { try commit(.deleteApp(AppChange(app: app)), .other) }
            try commit(.removeApp(AppChange(app: app)), .other)
        }
    }

    @discardableResult
    private func collect(by number: Int) throws -> Int {
        let id: String = String(random.next())
        var collector: GarbageCollector = collectors[number]
        let steps: [GarbageCollector.Step] = try state.read { try collector.steps($0, now: now, id: id) }
        collectors[number] = collector
        inFlight += steps.map { (change: $0.change, purpose: Purpose.collect) }
        return steps.count
    }

    private func commit(_ change: Change, _ purpose: Purpose) throws {
        let before: [Resource] = try resources(), apps: [OwnedApp] = try owned()
        let wasDeleting: Bool = try state.read { try $0.resourceDefinitions().first?.deleting } ?? false
        index += 1
        let input: StateMachine.Input = StateMachine.Input(
            index: index, term: 1, command: Command(at: now, change: change))
        if case .refused(let problem)? = try state.apply([input]).results.first?.outcome {
            if problem.code == .preconditionFailed { seen.insert("conflict") }
            if problem.detail.contains("quota") { seen.insert("quota") }
            return
        }
        if case .changeRecords = change { parsed = nil }
        let after: [Resource] = try resources()
        func keeps(_ uid: String) -> Bool {
            before.contains { $0.uid == uid && !$0.finalizers.contains("foregroundDeletion") }
        }
        switch purpose {
        case .increment(let uid): increments[uid, default: 0] += 1
        case .restrictedDelete(let uid):
            let isCovered: Bool = apps.contains {
                $0.name == Self.protected && Self.ancestors(of: $0.ownerUid, before).union([$0.ownerUid]).contains(uid)
            }
            try check(!isCovered, "a restricted caller deleted the owner of a protected app")
        case .collect:
            for old in before
            where old.deletedAt == nil && !after.contains(where: { $0.uid == old.uid && $0.deletedAt == nil }) {
                seen.insert("collected resource")
                try check(
                    wasDeleting || (!old.owners.isEmpty && !old.owners.contains { keeps($0.uid) }),
                    "`\(old.name)` was collected with a live owner")
            }
            if case .deleteApp(let deletion) = change {
                seen.insert("collected app")
                try check(
                    apps.contains { $0.key == deletion.app && !keeps($0.ownerUid) },
                    "an app was collected without a deleted owner")
            }
        case .other: break
        }
        for old in before
        where !after.contains(where: { $0.uid == old.uid }) && old.finalizers.contains("foregroundDeletion") {
            let hasDependents: Bool =
                after.contains { $0.owners.contains { $0.uid == old.uid } } || apps.contains { $0.ownerUid == old.uid }
            try check(!hasDependents, "a foreground deletion ended before its dependents")
        }
        try checkState(after, before: before, wasDeleting: wasDeleting)
    }

    private func checkState(_ all: [Resource], before: [Resource], wasDeleting: Bool) throws {
        try check(all.count <= Self.quota, "the quota is exceeded")
        guard let definition = try state.read({ try $0.resourceDefinitions().first }) else {
            if wasDeleting { seen.insert("undefined") }
            return try check(all.isEmpty, "resources outlive their definition")
        }
        let schema: JSONValue = try state.read { try $0.resourceSchema(of: definition, version: "v1").document }
        let sizeMax: Int64 = schema.member(["properties", "size", "maximum"]).integer ?? 0
        for resource in all {
            let spec: JSONValue = resource.content["spec"] ?? .null
            try check(spec["size"]?.integer ?? 0 <= sizeMax, "a resource does not match its schema")
            try check(spec["n"]?.integer == increments[resource.uid] ?? 0, "an increment was lost")
            try check(!Self.ancestors(of: resource.uid, all).contains(resource.uid), "ownership has a cycle")
            let known: [String] = before.first { $0.uid == resource.uid }?.owners.map(\.uid) ?? []
            for owner in resource.owners where !known.contains(owner.uid) {
                try check(
                    all.contains { $0.uid == owner.uid && $0.deletedAt == nil }, "a deleted owner got a dependent")
            }
            guard let old = before.first(where: { $0.uid == resource.uid }) else { continue }
            let isRevised: Bool = old.content != resource.content || old.deletedAt != resource.deletedAt
            try check(resource.generation == old.generation + (isRevised ? 1 : 0), "the generation is wrong")
        }
        if watch == nil { watch = ResourceWatch(definition, namespace: nil, selector: try LabelSelector("on=yes")) }
    }

    private static func ancestors(of uid: String, _ all: [Resource]) -> Set<String> {
        var found: Set<String> = [], open: [String] = [uid]
        while let next = open.popLast() {
            for owner in all.first(where: { $0.uid == next })?.owners ?? [] where found.insert(owner.uid).inserted {
                open.append(owner.uid)
            }
        }
        return found
    }

    /// Resumes the watch, as a client does after a lost connection.
    private func follow() throws {
        guard let watch, try state.read({ try !$0.resourceDefinitions().isEmpty }) else { return }
        var page: ResourceWatch.Page
        repeat {
            page = try state.read { try watch.page(after: position, $0) }
            for text in page.items {
                let event = try #require(JSONValue(parsing: text).flatMap { WatchEvent($0) })
                let uid: String = event.object?["metadata"]?["uid"]?.text ?? ""
                try check(
                    (mirror[uid] == nil) == (event.type == .added) && event.index ?? 0 > position,
                    "an event is lost or repeated")
                mirror[uid] = event.type == .deleted ? nil : event.object
            }
            position = page.index
        } while page.hasMore
        let listed: [JSONValue] = try state.read { try watch.listing($0, asEvents: false) }.items.compactMap {
            JSONValue(parsing: $0)
        }
        try check(Set(listed) == Set(mirror.values), "the events do not add up to the list")
    }

    /// Once the writers stop and the finalizers go, every deletion must finish.
    private func settle() throws {
        inFlight = []
        for _ in 0..<40 {
            let rested: UInt64 = index + 2
            for resource in try resources() {
                try decide { try $0.write(.patch, ["metadata": ["finalizers": []]], to: target(resource.name)) }
            }
            for name in [Self.protected, "web"] {
                try commit(.removeApp(AppChange(app: ObjectKey(name: name))), .other)
            }
            try collect(by: 0)
            while let next = inFlight.popLast() { try commit(next.change, next.purpose) }
            // Only the two removals of apps were left to do.
            if index == rested { break }
        }
        let all: [Resource] = try resources()
        let owners: [String] = try all.flatMap { $0.owners.map(\.uid) } + owned().map(\.ownerUid)
        try check(
            all.allSatisfy { $0.deletedAt == nil } && Set(owners).isSubset(of: all.map(\.uid)),
            "a deletion never finishes")
        try check(try collect(by: 1) == 0, "the collector never rests")
        try follow()
    }
}
