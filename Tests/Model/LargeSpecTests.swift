// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

/// Small inputs whose cost would multiply.
@Suite struct LargeSpecTests {
    private func rejection(_ change: (inout ServiceSpec) -> Void) throws -> String {
        var service = ServiceSpec(name: "web", image: "web:1")
        change(&service)
        let app = AppSpec(key: ObjectKey(name: "web"), services: [service])
        return try #require(throws: Problem.self) { try Validation.app(app) }.detail
    }

    @Test func `references to variables cannot expand to gigabytes`() {
        let value = String(repeating: "a", count: 120_000)
        let references = VariableReferences(["A"], environment: ["A=\(value)"])
        expectEqual(references.expand(["$(A)"])?.first?.count, value.count)
        expectEqual(references.expand([String(repeating: "$(A)", count: 30_000)])?.count, nil)
        expectEqual(references.expand(Array(repeating: "$(A)", count: 26_000))?.count, nil)
        expectEqual(SubPath.expanded(String(repeating: "$(A)", count: 250), with: ["A": value])?.count, value.count)
    }

    @Test func `faults do not repeat a long name`() throws {
        let detail = try rejection {
            $0.name = String(repeating: "a", count: 100_000)
            $0.options = ContainerOptions()
            $0.options?.groupAdd = Array(repeating: "", count: 20_000)
        }
        #expect(detail.utf8.count < 10_000)
    }

    @Test func `a path of a million slashes is rejected`() throws {
        #expect(try rejection { $0.workingDirectory = String(repeating: "/", count: 1_000_000) }.contains("4000 bytes"))
    }

    @Test func `texts that are parsed again and again have a limited length`() throws {
        let long = String(repeating: "1,", count: 600)
        #expect(throws: Problem.self) { try Validation.cronExpression("\(long)1 * * * *") }
        #expect(
            try rejection { $0.placement = Placement(constraints: ["node.hostname != \(long)"]) }.contains("1000 bytes")
        )
        #expect(throws: Problem.self) {
            try FileSelection(include: Array(repeating: "*[\(long.prefix(100))]", count: 100))
        }
    }

    @Test func `a long schedule that an earlier version stored still runs`() throws {
        let stored = try Schedule(String(repeating: "1,", count: 600) + "1 * * * *")
        expectEqual(stored.next(after: Timestamp(milliseconds: 0), in: .utc)?.milliseconds, 60_000)
    }

    @Test func `dependencies and the addresses of a port have limits`() throws {
        let dependency = ServiceDependency(service: "db", condition: .completed)
        #expect(try rejection { $0.dependsOn = Array(repeating: dependency, count: 301) }.contains("more than 300"))
        let ports = (0..<300).map {
            PortSpec(hostPort: 80, containerPort: 80, hostAddress: IPAddress("192.168.\($0 / 200).\($0 % 200 + 1)"))
        }
        #expect(try rejection { $0.ports = ports }.contains("more than 256 addresses"))
    }
}
