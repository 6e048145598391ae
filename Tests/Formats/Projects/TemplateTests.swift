// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import FeatureAPI
import Foundation
import Model
import TestSupport
import Testing

@testable import Compose
@testable import Projects

@Suite struct TemplateTests {
    private static let wiki: String = """
        # slogan: A wiki.
        # tags: Docs, notes
        # documentation: javascript:alert(1)
        # port: 3000
        x-shared: &shared
          - DB_NAME=${DB_NAME:-wiki}
        services:
          admin:
            image: admin
            environment: [SERVICE_FQDN_ADMIN_9000]
          web:
            image: wiki:${TAG:-1}
            environment:
              <<: *shared
              SERVICE_URL_WIKI_3000:
              ORIGIN: $SERVICE_URL_WIKI
              DATABASE_URL: postgres://$SERVICE_USER_DB:${SERVICE_PASSWORD_DB}@db/$DB_NAME
              SMTP_PASSWORD: ${SMTP_PASSWORD}
            volumes:
              - ./uploads:/uploads
              - {type: bind, source: ./start.sh, target: /start.sh, content: "echo $HOME $$"}
          db:
            image: db
            exclude_from_hc: true
            command: db --password "$SERVICE_PASSWORD_DB"
            environment: [PASSWORD=$SERVICE_PASSWORD_DB]
            volumes: ["data:/data"]
        """

    private func instance(_ text: String, file: String = "wiki.yaml") throws -> TemplateInstance {
        TemplateInstance(try #require(try TemplateReader.catalog(of: [file: text]).templates.first), app: "shop")
    }

    private func release(_ instance: TemplateInstance) throws -> PutAppRequest {
        var random = SystemRandomNumberGenerator()
        let project: TemplateProject = try TemplateConversion.project(of: instance, using: &random)
        for secret in project.secrets.values { #expect(!project.compose.contains(secret.text)) }
        return try release(project.compose, variables: project.secrets.mapValues(\.text))
    }

    private func release(_ compose: String, variables: [String: String] = [:]) throws -> PutAppRequest {
        let text: [UInt8] = Array(compose.utf8)
        let access = FileAccess(
            kind: { $0 == "/p" ? .directory : $0 == "/p/compose.yaml" ? .file : .missing },
            read: { (_: String) throws(FileAccess.Failure) -> [UInt8] in text })
        var request = ComposeRequest(environment: variables, currentDirectory: "/p")
        request.projectName = "shop"
        let ground = ProjectPlan.Ground(
            isThisMachine: false, files: LocalFiles(access: access, list: { _, _ in nil }), absent: "/p")
        let release = try ProjectRelease(try request.load(access), on: ground)
        try release.check()
        return release.request
    }

    private func service(_ name: String, of request: PutAppRequest) throws -> ServiceSpec {
        try #require(request.services.first { $0.name == name })
    }

    @Test func `the header and the variables describe a template`() throws {
        let template: TemplateView = try instance(Self.wiki).template
        expectEqual(template.description, "A wiki.")
        expectEqual(template.tags, ["docs", "notes"])
        #expect(template.needsDomain)
        expectEqual(template.documentation, nil)
        expectEqual(template.variables.filter(\.generated).map(\.name), ["SERVICE_USER_DB", "SERVICE_PASSWORD_DB"])
        expectEqual(template.variables.first { $0.name == "DB_NAME" }?.default, "wiki")
    }

    @Test func `generated values reach containers only as secrets, also inside texts`() throws {
        let request: PutAppRequest = try release(try instance(Self.wiki))
        let (web, db) = (try service("web", of: request), try service("db", of: request))
        expectEqual(web.environment["DATABASE_URL"], "postgres://$(SERVICE_USER_DB):$(SERVICE_PASSWORD_DB)@db/wiki")
        expectEqual(web.options?.expand, ["SERVICE_PASSWORD_DB", "SERVICE_USER_DB"])
        expectEqual(db.command, ["db", "--password", "$(SERVICE_PASSWORD_DB)"])
        #expect(db[.secret].contains(FileSpec(name: "shop_PASSWORD_DB", variable: "PASSWORD")))
        #expect(try service("admin", of: request)[.secret].isEmpty)
        let secrets: [AppFile] = (request.files ?? []).filter { $0.kind == .secret }
        expectEqual(secrets.count, 2)
        #expect(secrets.allSatisfy { $0.shared == true })
    }

    @Test func `a later deploy keeps the secrets, the variables and the domain`() throws {
        var first: TemplateInstance = try instance(Self.wiki)
        (first.domain, first.variables) = ("wiki.test", ["TAG": Secret("2"), "SMTP_PASSWORD": Secret("s3cret-word")])
        let before: PutAppRequest = try release(first)
        var second: TemplateInstance = try instance(Self.wiki)
        second.deployed = before.services
        let after: PutAppRequest = try release(second)
        #expect(try after.services == before.services && service("web", of: after).image == "wiki:2")
        #expect((after.files ?? []).allSatisfy { $0.kind == .config })
    }

    @Test func `the address with the header's port gets the domain, and others a name below it`() throws {
        var chosen: TemplateInstance = try instance(Self.wiki)
        #expect(try release(chosen).services.allSatisfy { ($0.routes ?? []).isEmpty })
        chosen.domain = "wiki.test"
        let request: PutAppRequest = try release(chosen)
        try expectEqual(service("web", of: request).environment["ORIGIN"], "https://wiki.test")
        let routes: [String] = request.services.flatMap { $0.routes ?? [] }.map { "\($0.address) \($0.spec.port ?? 0)" }
        expectEqual(routes.sorted(), ["admin.wiki.test 9000", "wiki.test 3000"])
    }

    @Test func `inline files stay as written, and directories become volumes`() throws {
        let request: PutAppRequest = try release(try instance(Self.wiki))
        let web: ServiceSpec = try service("web", of: request)
        expectEqual(request.files?.first { $0.kind == .config }?.data?.bytes, Array("echo $HOME $$".utf8))
        #expect(web[.config].first?.isExecutable == true && web.volume(at: "/uploads") != nil)
    }

    @Test(arguments: ["closed", "", "two\nlines with $HOME", String(repeating: "é", count: 5_000)])
    func `a later deploy keeps a value wherever the template uses it`(value: String) throws {
        let text: String = """
            services:
              db: {image: db, volumes: ["data:/data"]}
              web: {image: web, configs: [inline, named]}
            configs: {inline: {content: "a=${A:-open}"}, named: {environment: B}}
            volumes: {data: {labels: {kind: "${C:-plain}"}}}
            """
        var first: TemplateInstance = try instance(text)
        (first.domain, first.startPeriodSeconds) = ("wiki.test", 900)
        first.variables = ["A": Secret(value), "B": Secret(value), "C": Secret("fast")]
        let before: PutAppRequest = try release(first)
        var second: TemplateInstance = try instance(text)
        second.deployed = before.services
        let after: PutAppRequest = try release(second)
        #expect(after.services == before.services)
        expectEqual(after.files?.map(\.data?.bytes), before.files?.map(\.data?.bytes))
        let stored = TemplateChoices(storedIn: after.services)
        expectEqual(stored.variables, ["A": value, "B": value, "C": "fast"])
        #expect(stored.domain == "wiki.test" && stored.startPeriodSeconds == 900)
        try expectEqual(TemplateChoices(storedIn: [service("db", of: after)]).variables, ["C": "fast"])
    }

    @Test func `a secret that a newer template would show is not replaced by its default`() throws {
        var first: TemplateInstance = try instance("services: {web: {image: a, environment: ['A=${API_KEY:-none}']}}")
        first.variables = ["API_KEY": Secret("s3cret-word")]
        var second: TemplateInstance = try instance("services: {web: {image: a, hostname: '${API_KEY:-none}'}}")
        second.deployed = try release(first).services
        let problem: Problem? = #expect(throws: Problem.self) { try release(second) }
        expectEqual(problem?.fields?.first?.path, "variables.API_KEY")
    }

    @Test func `an inline file is writable unless its mounts are read-only`() throws {
        let text: String = """
            services:
              web:
                image: a
                volumes:
                  - {type: bind, source: ./db, target: /db, content: ""}
                  - {type: bind, source: ./a, target: /a, content: "echo $MODE", read_only: true}
                  - {type: bind, source: ./b, target: "/b:ro", content: b}
              other: {image: a, environment: ["MODE=${MODE:-fast}"], volumes: ["./db:/copy:ro"]}
            """
        let request: PutAppRequest = try release(try instance(text))
        let (web, other) = (try service("web", of: request), try service("other", of: request))
        expectEqual(web[.config].map(\.target), ["/a", "/b", "/db"])
        expectEqual(web[.config].map(\.copied), [nil, nil, true])
        expectEqual(web[.config].map(\.isExecutable), [true, true, true])
        #expect(other.volume(at: "/copy") == web.volume(at: "/db") && other.mounts[0].readOnly)
        expectEqual(web.environment["MODE"], "fast")
    }

    @Test func `services get time to start, and leave the ports of routes to the proxy`() throws {
        let text: String = """
            services:
              web: {image: a, ports: ["80:80", "443:443/udp", "8080:81"], healthcheck: {test: "true", retries: 2}}
              slow: {image: a, healthcheck: {test: "true", start_period: 1h}}
              plain: {image: a}
              extra: {image: a, exclude_from_hc: true, healthcheck: {test: "false"}}
            """
        var chosen: TemplateInstance = try instance(text)
        chosen.domain = "wiki.test"
        let request: PutAppRequest = try release(chosen)
        try expectEqual(service("web", of: request).health?.startPeriodMilliseconds, 240_000)
        try expectEqual(service("slow", of: request).health?.startPeriodMilliseconds, 3_600_000)
        try expectEqual(service("plain", of: request).options?.healthTiming?.startPeriodMilliseconds, 240_000)
        try expectEqual(service("extra", of: request).health?.probe, .disabled)
        try expectEqual(service("web", of: request).ports.compactMap(\.hostPort).sorted(), [443, 8080])
    }

    @Test func `a file's name may have any case, and its text a byte order mark`() throws {
        let index: String = #"{"templates": [{"type": 1.0, "title": "DB", "image": "db"}]}"#
        try expectEqual(instance(index, file: "templates.JSON").template.images, ["db"])
        let marked: String = "\u{FEFF}# slogan: A wiki.\nservices: {web: {image: a}}"
        try expectEqual(instance(marked, file: "wiki.YML").template.description, "A wiki.")
    }

    @Test func `an export deploys the same secrets again`() throws {
        let request: PutAppRequest = try release(try instance(Self.wiki))
        let db: ServiceSpec = try service("db", of: request)
        let export = ComposeExport(app: "shop", [db])
        let again: ServiceSpec = try service("db", of: try release(export.file.jsonText))
        #expect(export.losses.isEmpty && again[.secret] == db[.secret] && again.command == db.command)
        expectEqual(again.options?.expand, db.options?.expand)
    }

    @Test(arguments: [
        ("image: a, environment: ['A=${TOKEN:?}']", "needs a value for TOKEN"),
        ("image: a, environment: ['A=${TOKEN:?must be set}']", "needs a value for TOKEN"),
        ("image: a, hostname: $SERVICE_PASSWORD_A", "would show the secret value of `SERVICE_PASSWORD_A`"),
        ("image: a, env_file: /etc/passwd", "lacks the env_file"),
    ])
    func `a template that cannot work is rejected with the cause`(service: String, cause: String) throws {
        let chosen: TemplateInstance = try instance("services: {web: {\(service)}}")
        let problem: Problem? = #expect(throws: Problem.self) { try release(chosen) }
        expectEqual(problem?.detail.contains(cause), true)
    }

    @Test func `an address that no service of the template has is a variable`() throws {
        var chosen: TemplateInstance = try instance(
            "services: {agent: {image: a, environment: [HUB=$SERVICE_URL_HUB]}}")
        chosen.variables = ["SERVICE_URL_HUB": Secret("https://hub.test")]
        let spec: ServiceSpec = try service("agent", of: try release(chosen))
        expectEqual(spec.environment["HUB"], "https://hub.test")
        #expect((spec.routes ?? []).isEmpty)
    }

    @Test func `a misspelled variable is rejected at its field`() throws {
        var chosen: TemplateInstance = try instance(Self.wiki)
        chosen.variables = ["DB_NAMF": Secret("x")]
        let problem: Problem? = #expect(throws: Problem.self) { try release(chosen) }
        expectEqual(problem?.fields?.first?.path, "variables.DB_NAMF")
        expectEqual(problem?.hint, "did you mean `DB_NAME`?")
    }

    @Test func `a Portainer container gets its defaults, a password and a volume`() throws {
        let text: String = """
            {"version": "3", "templates": [{"type": 1, "title": "My DB", "image": "db", "ports": ["8080:80/tcp"],
              "volumes": [{"container": "/data"}], "env": [{"name": "ROOT_PASSWORD"}, {"name": "A", "default": "$b"},
              {"name": "MODE", "select": [{"text": "x", "value": "x"}, {"text": "y", "value": "y", "default": true}]}]}]}
            """
        var chosen: TemplateInstance = try instance(text, file: "templates.json")
        chosen.domain = "db.test"
        let spec: ServiceSpec = try service("my-db", of: try release(chosen))
        #expect(spec.environment == ["A": "$b", "MODE": "y"] && spec[.secret].map(\.variable) == ["ROOT_PASSWORD"])
        #expect(spec.volume(at: "/data") != nil && spec.routes?.first?.spec.port == 80)
    }

    @Test func `a broken file is skipped, and the others are read`() throws {
        let directory = try TemporaryDirectory("templates")
        defer { directory.remove() }
        try directory.write("services: [", to: "a.yaml")
        for name in ["b.yml", "c d.yaml"] { try directory.write("services: {b: {image: b}}", to: name) }
        try Data("services: {b: {image: b}} # ".utf8 + [0xE9]).write(to: URL(filePath: directory.file("latin.yaml")))
        let catalog: TemplateCatalog = try TemplateReader.catalog(of: try TemplateReader.files(in: directory.path))
        expectEqual(catalog.templates.map(\.name), ["b"])
        expectEqual(catalog.skipped.count, 3)
    }

    @Test(arguments: [
        ("SERVICE_PASSWORD_A", 32), ("SERVICE_PASSWORD_64_A", 64), ("SERVICE_USER_A", 16), ("SERVICE_HEX_64_A", 64),
        ("SERVICE_BASE64_128_A", 128), ("SERVICE_REALBASE64_A", 44), ("SERVICE_PASSWORDWITHSYMBOLS_A_B", 32),
    ])
    func `generated values have Coolify's lengths`(variable: String, length: Int) {
        var random = SystemRandomNumberGenerator()
        expectEqual(GeneratedValue(variable: variable)?.make(signingKey: "", using: &random).count, length)
    }
}
