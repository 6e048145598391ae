// SPDX-License-Identifier: Apache-2.0
import Foundation
import Model
import Testing

@Suite struct ReservedFieldTests {
    private static let options = [
        "cpu_shares": "512", "cpuset": #""0-1""#, "memory_swap_bytes": "-1", "oom_score_adjustment": "5",
        "io_weight": "10", "device_cgroup_rules": #"["c 1:3 r"]"#, "host_namespaces": #"["ipc"]"#, "ipc_of": #""db""#,
        "processes_of": #""db""#, "mac_address": #""02:00:00:00:00:01""#,
    ]
    private static let mount = #""type": "bind", "source": "/a", "target": "/a""#
    private static let fields: [(name: String, json: String)] =
        [
            ("mounts.propagation", #""mounts": [{\#(mount), "propagation": "rshared"}]"#),
            ("mounts.no_copy", #""mounts": [{\#(mount), "no_copy": true}]"#),
        ] + options.map { ("options.\($0.key)", #""options": {"\#($0.key)": \#($0.value)}"#) }

    private func service(_ json: String) throws -> ServiceSpec {
        try JSON.decode(ServiceSpec.self, from: Data(#"{"name": "web", "image": "a", \#(json)}"#.utf8))
    }

    @Test func `each field survives encoding, needs level 7 and is rejected by name`() throws {
        let plain = ServiceSpec(
            name: "web", image: "a", mounts: [MountSpec(source: .bind("/a"), target: "/a")],
            options: ContainerOptions(shmSize: 4096), dependsOn: [ServiceDependency(service: "db")])
        let plainJSON = String(decoding: try JSON.encode(plain), as: UTF8.self)
        #expect(plain.level == .level5)
        for (name, json) in Self.fields {
            let spec = try service(json)
            #expect(try JSON.decode(ServiceSpec.self, from: JSON.encode(spec)) == spec, "\(name)")
            #expect(spec.level == .level7, "\(name)")
            #expect(Validation.faults(of: spec).map(\.field) == [name])
            #expect(!plainJSON.contains("\"\(name.split(separator: ".").last ?? "")\""))
        }
    }

    @Test func `no app, job or container of a pod can set a reserved field`() throws {
        let reserved = try service(Self.fields[0].json)
        var pod = ServiceSpec(name: "main", image: "a")
        pod.pod = PodSpec(containers: [PodContainer(role: .sidecar, spec: reserved)])
        #expect(pod.level == .level7)
        for spec in [reserved, pod] {
            let problem = #expect(throws: Problem.self) {
                try Validation.app(AppSpec(key: ObjectKey(name: "x"), services: [spec]))
            }
            #expect(problem?.detail.hasSuffix("\(Self.fields[0].name): is not supported by this version") == true)
        }
        #expect(throws: Problem.self) { try Validation.job(JobSpec(service: reserved), named: "web") }
    }
}
