// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Testing

@Suite struct KernelOptionTests {
    private func service(_ json: String, name: String = "web") throws -> ServiceSpec {
        try JSON.decode(ServiceSpec.self, from: Data(#"{"name": "\#(name)", "image": "a", \#(json)}"#.utf8))
    }

    @Test(arguments: [
        #""options": {"cpu_shares": 512}"#, #""options": {"cpuset": "0-1,3"}"#, #""options": {"swappiness": 0}"#,
        #""options": {"memory_swap_bytes": -1}"#, #""options": {"oom_score_adjustment": -5}"#,
        #""options": {"oom_kill_disabled": true}"#, #""options": {"io_weight": 10}"#,
        #""options": {"io_limits": [{"device": "/dev/sda", "read_bytes": 1}]}"#,
        #""options": {"device_cgroup_rules": ["c 1:* r"]}"#, #""options": {"host_namespaces": ["ipc"]}"#,
        #""options": {"ipc_of": "db"}"#, #""options": {"processes_of": "db"}"#, #""options": {"ipc_shareable": true}"#,
        #""options": {"mac_address": "02:00:00:00:00:01"}"#, #""options": {"unset_variables": ["A"]}"#,
        #""restart": "on-failure", "options": {"restarts_max": 1}"#, #""options": {"health_timing": {"retries": 1}}"#,
        #""options": {"domain_name": "a", "sysctls": {"kernel.domainname": "a"}}"#, #""hostname": "a_b""#,
        #""stop_timeout_milliseconds": 7200000"#, #""health": {"command": ["a"], "retries": 10000}"#,
        #""mounts": [{"type": "bind", "source": "/a", "target": "/a", "propagation": "rshared"}]"#,
        #""mounts": [{"type": "volume", "source": "a", "target": "/a", "no_copy": true}]"#,
        #""mounts": [{"type": "tmpfs", "target": "/a", "flags": ["exec"]}]"#,
    ])
    func `an option is valid and survives encoding`(json: String) throws {
        let spec = try Validation.service(service(json))
        try expectEqual(JSON.decode(ServiceSpec.self, from: JSON.encode(spec)), spec)
    }

    @Test func `a schedule for image updates must be a cron expression`() throws {
        let spec = try service(#""automation": {"auto_update": "@daily"}"#)
        expectEqual(Validation.faults(of: spec).map(\.field), [])
        let invalid = try service(#""automation": {"auto_update": "true"}"#)
        expectEqual(Validation.faults(of: invalid).map(\.field), ["automation.auto_update"])
    }

    @Test(arguments: [
        #""options": {"cpu_shares": 1}"#, #""options": {"cpuset": "3-1"}"#, #""options": {"cpuset": ""}"#,
        #""options": {"memory_swap_bytes": 5}"#, #""options": {"oom_score_adjustment": 1001}"#,
        #""options": {"device_cgroup_rules": ["c 1 r"]}"#, #""options": {"mac_address": "03:00:00:00:00:01"}"#,
        #""options": {"mac_address": ""}"#, #""options": {"network": "host", "mac_address": "02:00:00:00:00:01"}"#,
        #""options": {"host_namespaces": ["ipc"], "sysctls": {"kernel.shmmax": "1"}}"#,
        #""options": {"ipc_of": "a", "processes_of": "b"}"#, #""options": {"sysctls": {"kernel.domainname": "a"}}"#,
        #""mounts": [{"type": "tmpfs", "target": "/a", "flags": ["rbind"]}]"#,
        #""mounts": [{"type": "volume", "source": "a", "target": "/a", "propagation": "rshared"}]"#,
    ])
    func `a wrong option is rejected`(json: String) throws {
        expectEqual(Validation.faults(of: try service(json)).count, 1)
    }

    @Test func `an IPC namespace must exist in the app and be shareable`() throws {
        let guest = try service(#""options": {"ipc_of": "db"}"#)
        func validate(_ hosts: ServiceSpec...) throws {
            _ = try Validation.app(AppSpec(key: ObjectKey(name: "x"), services: [guest] + hosts))
        }
        #expect(throws: Problem.self) { try validate() }
        #expect(throws: Problem.self) { try validate(ServiceSpec(name: "db", image: "a")) }
        try validate(service(#""options": {"ipc_shareable": true}"#, name: "db"))
    }
}
