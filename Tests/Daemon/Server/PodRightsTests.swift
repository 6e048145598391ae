// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import HTTPAPI

@Suite struct PodRightsTests {
    @Test(arguments: PodContainer.Role.allCases)
    func `a bound token gets no more in another container of a pod than in the main one`(role: PodContainer.Role) throws
    {
        let caller = Caller(kind: .token, name: "o", role: .operator, namespace: "team")
        func judge(_ other: ServiceSpec) throws(Problem) {
            var service = ServiceSpec(name: "web", image: "web")
            service.add(other, as: role)
            try Authorization.judge(
                caller, AppSpec(key: ObjectKey(namespace: "team", name: "web"), services: [service]))
        }
        let scratch = MountSpec(source: .emptyDirectory(EmptyDirectory(name: "work")), target: "/work")
        try judge(ServiceSpec(name: "x", image: "x", mounts: [scratch]))
        for other in [
            ServiceSpec(name: "x", image: "x", mounts: [MountSpec(source: .bind("/"), target: "/host")]),
            ServiceSpec(name: "x", image: "x", resources: Resources(pidsMax: 1 << 20)),
            ServiceSpec(name: "x", image: "x", capabilitiesAdd: ["SYS_ADMIN"]),
            ServiceSpec(name: "x", image: "x", options: ContainerOptions(privileged: true)),
            ServiceSpec(name: "x", image: "x", options: ContainerOptions(hostProcesses: true)),
        ] {
            let problem = #expect(throws: Problem.self) { try judge(other) }
            expectEqual(problem?.code, .forbidden)
        }
    }
}
