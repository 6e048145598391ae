// SPDX-License-Identifier: Apache-2.0
import Compose
import Expectations
import Model
import Testing

@testable import Projects

/// The names of the configs that carry bind-mounted files to a cluster.
@Suite struct MountedFileNameTests {
    private static let file = """
        name: shop
        services:
          db:
            image: postgres
            volumes: ["./init.sql:/init.sql:ro", "./a_b:/1:ro", "./a-b:/2:ro", "../init.sql:/3:ro"]
            configs: [init-sql]
          web: {image: web, build: ., volumes: ["./init.sql:/seed.sql:ro"]}
        configs: {init-sql: {content: other}}
        """

    private func plan(in place: String, present: [ServiceSpec] = []) throws -> ProjectPlan {
        let files = LocalFiles(
            access: FileAccess(
                kind: { $0 == place ? .directory : $0.hasSuffix(".env") ? .missing : .file },
                read: { path throws(FileAccess.Failure) in Array((path.hasSuffix(".yaml") ? Self.file : path).utf8) }),
            list: { _, _ in nil })
        var request = ComposeRequest(environment: [:], currentDirectory: place)
        request.files = ["\(place)/compose.yaml"]
        let plan = ProjectPlan(
            try request.load(files.access), on: ProjectPlan.Ground(isThisMachine: false, files: files, present: present)
        )
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        return plan
    }

    @Test func `a project has the same services in every directory, and each file its own name`() throws {
        let one = try plan(in: "/home/a/shop"), other = try plan(in: "/builds/1234/checkout")
        expectEqual(one.services, other.services)
        expectEqual(Set(one.files.map(\.name)).count, 5)
        for file in one.files { try Validation.secretName(file.name) }
    }

    @Test(arguments: ["/home/a/shop", "/home/somebody/projects/customers/long/path/shop"])
    func `services that 0.2.0 deployed keep their names, also from another directory`(first: String) throws {
        let fresh = try plan(in: first)
        var deployed = fresh.services
        for index in deployed.indices {
            deployed[index].configs = deployed[index].configs?.map { use in
                var use = use
                // 0.2.0 gave `a_b` and `a-b` one name, and so one content.
                if let path = fresh.files.first(where: { $0.name == use.name })?.source, !path.hasSuffix("a-b") {
                    use.name = "shop.\(ObjectName.make(path))"
                }
                return use
            }
        }
        for place in [first, "/builds/7/shop"] {
            let plan = try plan(in: place, present: deployed)
            expectEqual(plan.services, deployed)
            expectEqual(Set(plan.files.map(\.name)), Set(deployed.flatMap(\.fileKeys).map(\.name)))
        }
    }
}
