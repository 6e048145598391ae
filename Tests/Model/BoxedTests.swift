// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct BoxedTests {
    private let bare = ServiceSpec(name: "web", image: "nginx")

    @Test func `a spec is small enough for lists of thousands`() {
        #expect(MemoryLayout<ServiceSpec>.size < 640)
    }

    @Test func `the JSON of a spec has a boxed value under its plain name, and omits nil`() throws {
        expectEqual(
            String(decoding: try JSON.encode(bare), as: UTF8.self),
            """
            {"capabilities_add":[],"capabilities_drop":[],"endpoint_mode":"vip","environment":{},"image":"nginx",\
            "labels":{},"mounts":[],"name":"web","ports":[],"read_only_root":false,"replicas":1,\
            "resources":{"pids_max":4096},"restart":"always","stop_timeout_milliseconds":10000}
            """)
        var spec = bare
        spec.options = ContainerOptions()
        spec.options?.shmSize = 1024
        let json = try JSON.encode(spec)
        #expect(String(decoding: json, as: UTF8.self).contains(#","options":{"shm_size":1024},"#))
        try expectEqual(JSON.decode(ServiceSpec.self, from: json), spec)
    }

    @Test func `a change of a copy leaves the original as it is`() {
        var original = bare
        original.options = ContainerOptions()
        var copy = original
        copy.options?.privileged = true
        expectEqual(original.options, ContainerOptions())
        #expect(copy != original)
    }
}
