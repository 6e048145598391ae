// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct PodSpecTests {
    private static let work = MountSpec(source: .emptyDirectory(EmptyDirectory(name: "work")), target: "/work")

    private static var pod: ServiceSpec {
        var main = ServiceSpec(name: "web", image: "web", replicas: 2, mounts: [work])
        main.resources = Resources(reservedCpuMillis: 100, reservedMemoryBytes: 10)
        main.options = ContainerOptions(dnsSearch: ["lan"])
        var proxy = ServiceSpec(name: "proxy", image: "envoy", environment: ["KEY": "hidden"], mounts: [work])
        proxy.resources = Resources(reservedCpuMillis: 20, reservedMemoryBytes: 1)
        proxy.secrets = [FileSpec(name: "key", target: "/key")]
        main.add(proxy, as: .sidecar)
        main.add(ServiceSpec(name: "prep", image: "git", resources: Resources(reservedCpuMillis: 500)), as: .initial)
        return main
    }

    private static func checked(_ spec: ServiceSpec) throws(Problem) -> ServiceSpec {
        try Validation.app(AppSpec(key: ObjectKey(name: "web"), services: [spec])).services[0]
    }

    @Test func `each container gets its own mounts and files, and the network of the pod`() throws {
        let spec = try Self.checked(Self.pod)
        expectEqual(spec, Self.pod)
        expectEqual(spec.containerNames, ["web", "proxy", "prep"])
        expectEqual(spec.containers.map(\.mounts), [[Self.work], [Self.work], []])
        expectEqual(spec.containers.map { $0[.secret].map(\.name) }, [[], ["key"], []])
        #expect(spec.containers.allSatisfy { $0.options?.dnsSearch == ["lan"] && $0.pod == nil })
        try expectEqual(JSON.decode(ServiceSpec.self, from: try JSON.encode(spec)), spec)
    }

    @Test func `a pod reserves what its containers need at the same time`() {
        let total = Self.pod.totalResources
        expectEqual(total.reservedCpuMillis, 520)
        expectEqual(total.reservedMemoryBytes, 11)
        expectEqual(total.memoryBytes, nil)
    }

    @Test func `a volume that several containers mount is listed once`() {
        let data = MountSpec(source: .volume("data-{replica}"), target: "/data")
        var spec = ServiceSpec(name: "db", image: "db", mounts: [data])
        spec.add(ServiceSpec(name: "prep", image: "db", mounts: [data]), as: .initial)
        expectEqual(spec.volumes(of: [1, 2]), ["data-1", "data-2"])
    }

    @Test func `a change of another container is listed without the values of its variables`() throws {
        var next = Self.pod
        next.pod?.containers?[0].spec.environment["KEY"] = "other"
        let changes = try SpecChange.between([Self.pod], [next])
        #expect(changes.map(\.field) == ["env KEY of proxy"] && changes.allSatisfy(\.isOfEnvironment))
    }

    @Test func `nothing can hide in a pod from the rules of a service`() {
        let edits: [(String, (inout ServiceSpec) -> Void)] = [
            ("whole pod", { $0.pod?.containers?[0].spec.mounts = [MountSpec(source: .bind("/"), target: "/host")] }),
            ("whole pod", { $0.pod?.containers?[0].spec.options = ContainerOptions(network: .host) }),
            ("whole pod", { $0.pod?.containers?[0].spec.pod = PodSpec(fileGroup: 1) }),
            ("not a capability", { $0.pod?.containers?[0].spec.capabilitiesAdd = ["FLY"] }),
            ("two containers", { $0.pod?.containerName = "prep" }),
            ("not in pod.containers", { $0.mounts[0].container = "absent" }),
            ("contains `..`", { $0.mounts[1].subPath = "a/../../b" }),
            ("is absolute", { $0.mounts[0].subPathExpression = "/$(A)" }),
            ("differ", { $0.mounts[1].source = .emptyDirectory(EmptyDirectory(name: "work", isInMemory: true)) }),
            ("name of empty directory", { $0.mounts[0].source = .emptyDirectory(EmptyDirectory(name: "../x")) }),
            ("reload_signal", { $0.reloadSignal = "SIGHUP" }),
        ]
        for (words, edit) in edits {
            var spec = Self.pod
            edit(&spec)
            let problem = #expect(throws: Problem.self) { try Self.checked(spec) }
            expectEqual(problem?.detail.contains(words), true, "\(words): \(problem?.detail ?? "")")
        }
    }

    @Test func `a subpath expression needs all of its variables`() {
        expectEqual(SubPath.expanded("logs/$(POD)-$$(POD)", with: ["POD": "a"]), "logs/a-$(POD)")
        expectEqual(SubPath.expanded("$(POD)", with: ["POD": ""]), nil)
        expectEqual(SubPath.expanded("$(X)", with: [:]), nil)
        // A combining mark after a slash does not hide the next name.
        #expect(SubPath.fault("a\u{600}/../\u{301}b") != nil && SubPath.fault("a..b/./c") == nil)
    }
}
