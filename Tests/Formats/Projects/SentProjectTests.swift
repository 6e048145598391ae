// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import Projects

/// Compose files that came without what lies beside them.
@Suite struct SentProjectTests {
    private func check(
        _ text: String, name: String? = nil, variables: String? = nil, volumes: Set<String> = []
    ) -> ComposeCheckView {
        SentProject.check(ComposeCheckRequest(text: text, name: name, variables: variables), volumes: volumes)
    }

    @Test func `a file that needs nothing else becomes an app, with a verdict and a line for each key`() throws {
        let view = check(
            """
            name: shop
            services:
              web:
                image: nginx:${TAG}
                ports: ["8080:80"]
                dns: 127.0.0.1
                configs: [motd]
                volumes: ["data:/data", "/srv/site:/site:ro"]
              extra: {image: nginx, profiles: [more]}
            volumes: {data: {}}
            configs: {motd: {content: "hello"}}
            """, variables: "TAG=1.27\n")
        expectEqual(view.app, "shop")
        expectEqual(view.leftOut, ["extra"])
        let web = try #require(view.services.first)
        expectEqual(web.image, "nginx:1.27")
        expectEqual(web.labels["com.docker.compose.project"], "shop")
        expectEqual(web.mounts.map(\.source), [.volume("shop-data"), .bind("/srv/site")])
        expectEqual(view.files, [.init(.config, name: "shop.motd", data: Secret("hello"))])
        let changed = view.findings.first { $0.key == "dns" }
        expectEqual(changed?.verdict, .changed)
        expectEqual(changed?.line, 6)
        expectEqual(changed?.file, "compose.yaml")
        #expect(view.findings.contains { $0.key == "ports" && $0.verdict == .honoured })
    }

    @Test(arguments: [
        ("env_file: web.env", "./web.env"), ("volumes: ['./site:/srv']", "./site"), ("build: .", "specify an image"),
        ("secrets: [key]", "./key.txt"), ("volumes: ['${PWD}/site:/srv']", "./site"),
    ])
    func `what needs other files is refused by name, and nothing is left to deploy`(key: String, says: String) {
        let image = key.hasPrefix("build") ? "" : "image: nginx, "
        let view = check(
            """
            name: shop
            services:
              web: {\(image)\(key)}
            secrets: {key: {file: ./key.txt}}
            """)
        let refused = view.findings.filter { $0.verdict == .refused }
        #expect(refused.contains { $0.message.contains(says) }, "\(view.findings)")
        #expect(!view.findings.contains { $0.message.contains("____") })
        #expect(view.services.isEmpty && view.files.isEmpty)
    }

    @Test func `no file of this machine is looked at`() {
        let view = check("name: a\nservices: {web: {image: nginx, env_file: /etc/passwd}}")
        #expect(view.findings.contains { $0.verdict == .refused && $0.message.contains("only the Compose file") })
    }

    @Test func `a file that cannot be read says where`() {
        let view = check("services:\n  web:\n    imagee: nginx\n", name: "shop")
        expectEqual(view.app, nil)
        expectEqual(view.findings.first?.verdict, .refused)
        expectEqual(view.findings.first?.line, 3)
        expectEqual(check("services: {web: {image: nginx}}").findings.first?.message.contains("no name"), true)
        expectEqual(check("services: {web: {image: nginx}}", name: "shop").app, "shop")
    }

    @Test func `the services carry their routes, so that a deploy of them creates the routes`() {
        let view = check("name: a\nservices: {web: {image: nginx, x-hivemind: {routes: [shop.example.com]}}}")
        let route = view.findings.first { $0.key.contains("shop.example.com") }
        expectEqual(route?.verdict, .honoured, "\(view.findings)")
        expectEqual(view.services.first?.routes?.map(\.address), ["shop.example.com"])
    }

    private static let manyValues = "x-a: &a [\(times("b,", 999))]\nx-b: [\(times("*a,", 99))]"
    private static let longTexts = "x-a: &a '\(times("a", 99_999))'\nx-b: [\(times("*a,", 999))]"
    private static let longVariables = "A=\(times("a", 99))\n" + times("A=\(times("$A", 9))\n", 40)

    private static func times(_ text: String, _ count: Int) -> String { String(repeating: text, count: count) }

    /// Each would take hours, or more memory than there is.
    @Test(arguments: [(manyValues, ""), (longTexts, ""), ("x-a: $A", longVariables)])
    func `a file that grows without end is refused at once`(text: String, variables: String) {
        let view = check("name: a\nservices: {web: {image: nginx}}\n\(text)", variables: variables)
        #expect(view.services.isEmpty)
        #expect(view.findings.contains { $0.message.contains("more than") })
    }

    private static let most = Int.max

    @Test(arguments: [
        "cpus: 1e300", "deploy: {resources: {limits: {cpus: '1e300'}}}",
        "deploy: {resources: {reservations: {cpus: '1e300'}}}", "mem_limit: 9223372036854775807",
        "gpus: [{count: \(most)}, {driver: nvidia, count: \(most)}]", "stop_grace_period: 999999999999s",
        "extra_hosts: {'': ''}", "extra_hosts: {'': 10.0.0.1}", "extra_hosts: {db: ''}",
        "scale: \(most)", "tmpfs: ':'",
    ])
    func `numbers that nothing has and names that are empty are refused, whatever they are of`(key: String) {
        let view = check("name: a\nservices: {web: {image: nginx, \(key)}}")
        #expect(view.findings.contains { $0.verdict == .refused }, "\(view.findings)")
        #expect(view.services.isEmpty)
    }

    @Test func `more services than an app may have are refused`() {
        let services = (1...101).map { "  s\($0): {image: nginx}\n" }.joined()
        expectEqual(check("name: a\nservices:\n\(services)").findings.first?.message.contains("at most 100"), true)
    }

    @Test func `volumes from elsewhere have to be there`() {
        let text =
            "name: a\nservices: {web: {image: nginx, volumes: ['x:/x']}}\nvolumes: {x: {external: true, name: old}}"
        #expect(
            check(text).findings.contains {
                $0.verdict == .refused && $0.message.contains("volume `old` does not exist")
            })
        expectEqual(check(text, volumes: ["old"]).services.count, 1)
    }
}
