// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// `extends` and `include`.
@Suite struct SeveralFilesTests {
    // MARK: extends

    @Test func `everything is inherited, and the service says more`() throws {
        let text = """
            services:
              base: {image: a, ports: ['80:80'], environment: {A: 1, B: 1}, depends_on: [db], container_name: c}
              web: {extends: base, environment: {B: 2}, container_name: d}
              deep: {extends: {service: web}, image: b, container_name: e, ports: !override ['81:80']}
              db: {image: db}
            """
        let samples = Samples(["compose.yaml": text.replacing("'80:80'", with: "'80'")])
        let services = try samples.load().services
        let (web, deep) = (services[1], services[2])
        expectEqual(web.image, "a")
        expectEqual(web.ports.map(\.target), [80])
        expectEqual(web.dependencies.map(\.service), ["db"])
        expectEqual(["A", "B"].map(web.variable), ["1", "2"])
        expectEqual(deep.image, "b")
        expectEqual(deep.ports.map(\.published), [81...81])
        expectEqual(["A", "B"].map(deep.variable), ["1", "2"])
        expectEqual(web["extends"], nil)
    }

    @Test func `paths of another file are relative to it, and what it includes does not count`() throws {
        let samples = Samples([
            "compose.yaml":
                "services:\n  web:\n    extends: {file: lib/base.yaml, service: base}\n    volumes: ['./b:/b']",
            "lib/base.yaml": """
            include: [nothing.yaml]
            services:
              base: {extends: {file: ../core/c.yaml, service: core}, volumes: ['./a:/a'], env_file: x.env, build: .}
            """,
            "core/c.yaml": "services:\n  core: {image: \"i:${T}\", volumes: ['./c:/c']}",
            "lib/x.env": "A=1", ".env": "T=7",
        ])
        let web = try samples.load().services[0]
        expectEqual(web.mounts.map(\.source), ["/app/core/c", "/app/lib/a", "/app/b"])
        expectEqual(web.image, "i:7")
        expectEqual(web.build?.context, "/app/lib")
        expectEqual(web.variable("A"), "1")
    }

    @Test func `volumes that are inherited must be declared here`() {
        let samples = Samples([
            "compose.yaml": "services:\n  web:\n    extends: {file: b.yaml, service: base}",
            "b.yaml": "services:\n  base: {image: a, volumes: ['data:/a']}\nvolumes: {data: }",
        ])
        #expect(samples.fault().hasPrefix("/app/b.yaml:2: services.web.volumes[0]: volume `data` is not declared"))
    }

    @Test func `what cannot be extended names file, line and key`() {
        expectEqual(
            fault(web("extends: bse") + "  base: {image: a}\n"),
            """
            /app/compose.yaml:4: services.web.extends: service `bse` is not defined in /app/compose.yaml
            hint: did you mean `base`?
            """)
        expectEqual(
            fault("services:\n  a: {extends: b}\n  b: {extends: a}\n"),
            "/app/compose.yaml:2: services.a.extends: cycle in `extends`: "
                + "`a` in /app/compose.yaml, `b` in /app/compose.yaml, `a` in /app/compose.yaml")
        #expect(
            fault(web("extends: {file: no.yaml, service: a}")).hasPrefix(
                "/app/compose.yaml:4: services.web.extends: file `/app/no.yaml` does not exist"))
        let samples = Samples([
            "compose.yaml": web("extends: {file: b.yaml, service: b}"),
            "b.yaml": "services:\n  b: {extends: {file: compose.yaml, service: web}}",
        ])
        #expect(samples.fault().contains("cycle in `extends`"))
    }

    // MARK: include

    @Test func `an included project has its own directory and its own .env`() throws {
        let samples = Samples(
            [
                "compose.yaml": "include: [sub/compose.yaml]\n" + web("hostname: \"${A}${B}\""),
                "sub/compose.yaml":
                    "services:\n  db: {image: \"db:${A}${B}\", volumes: ['./data:/d', v:/v]}\nvolumes: {v: }",
                "sub/.env": "A=sub\nB=sub", ".env": "B=outer",
            ])
        let project = try samples.load()
        let db = try #require(project.services.first { $0.name == "db" })
        expectEqual(db.image, "db:subouter")
        expectEqual(db.mounts.map(\.source), ["/app/sub/data", "v"])
        expectEqual(project.volumes.map(\.realName), ["app_v"])
        expectEqual(project.services.first { $0.name == "web" }?.hostname, "outer")
    }

    @Test func `names without a value are those of the included project's .env`() throws {
        let samples = Samples(
            [
                "compose.yaml": "include: [sub/compose.yaml]\n" + web("environment: [DB_PASS]"),
                "sub/compose.yaml": """
                services:
                  db: {image: db, environment: [DB_PASS, PORT, NOWHERE], secrets: [pass]}
                secrets: {pass: {environment: DB_PASS}}
                """,
                "sub/.env": "DB_PASS=inner\nPORT=1",
            ], environment: ["PORT": "2"])
        let project = try samples.load()
        let db = try #require(project.services.first { $0.name == "db" })
        expectEqual(["DB_PASS", "PORT", "NOWHERE"].map(db.variable), ["inner", "2", "-"])
        expectEqual(project.secrets.map(\.content), [.variable("DB_PASS", value: "inner")])
        expectEqual(project.services.first { $0.name == "web" }?.variable("DB_PASS"), "-")
    }

    @Test func `the including file is merged over what it includes`() throws {
        let samples = Samples([
            "compose.yaml": """
            include:
              - path: [a/one.yaml, two.yaml]
                env_file: [x.env]
                project_directory: other
            services:
              db: {environment: {C: 3}, ports: !reset []}
            """,
            "a/one.yaml":
                "services:\n  db: {image: \"$I\", environment: {A: 1, C: 1}, ports: ['80'], volumes: ['./d:/d']}",
            "two.yaml": "services:\n  db: {environment: {B: 2}}", "x.env": "I=image",
        ])
        let db = try samples.load().services[0]
        expectEqual(db.image, "image")
        expectEqual(["A", "B", "C"].map(db.variable), ["1", "2", "3"])
        #expect(db.ports.isEmpty)
        expectEqual(db.mounts.map(\.source), ["/app/other/d"])
    }

    @Test func `what two ways lead to counts once`() throws {
        let samples = Samples([
            "compose.yaml": "include: [a.yaml, b.yaml]", "a.yaml": "include: [c.yaml]\nservices: {a: {image: a}}",
            "b.yaml": "include: [c.yaml]\nservices: {b: {image: b}}",
            "c.yaml": "services: {c: {image: c, ports: ['80']}}",
        ])
        let project = try samples.load()
        expectEqual(Set(project.services.map(\.name)), ["a", "b", "c"])
        expectEqual(project.services.first { $0.name == "c" }?.ports.count, 1)
    }

    @Test func `a service may extend an included one`() throws {
        let samples = Samples([
            "compose.yaml": "include: [a.yaml]\nservices: {b: {extends: a, tty: true}}",
            "a.yaml": "services: {a: {image: a}}",
        ])
        try expectEqual(samples.load().services.first { $0.name == "b" }?.image, "a")
    }

    @Test func `what cannot be included names file, line and key`() {
        #expect(
            fault("include:\n  - no.yaml\n").hasPrefix(
                "/app/compose.yaml:2: include[0]: file `/app/no.yaml` does not exist"))
        #expect(
            fault("include: ['https://x.org/a.yaml']").contains(
                "remote file `https://x.org/a.yaml`\nhint: download the file"))
        let samples = Samples([
            "compose.yaml": "include: [b.yaml]", "b.yaml": "include: [c.yaml]", "c.yaml": "include: [b.yaml]",
        ])
        expectEqual(
            samples.fault(),
            "/app/c.yaml:1: include[0]: cycle in `include`: /app/compose.yaml, /app/b.yaml, /app/c.yaml, /app/b.yaml"
        )
        #expect(
            fault("include: [{path: a.yaml, env_file: no.env}]").contains(
                "include[0].env_file: file `/app/no.env` does not exist"))
    }
}
