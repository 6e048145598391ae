// SPDX-License-Identifier: Apache-2.0
import Compose
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Projects

/// Project directories and anonymous volumes on a cluster.
@Suite struct DirectoryMountTests {
    private func plan(
        _ services: String, files: [String: String] = ["media/logo.txt": "logo"], link: String? = nil,
        _ change: (inout ProjectPlan.Ground) -> Void = { _ in }
    ) throws -> ProjectPlan {
        let directory = try TemporaryDirectory("mounts")
        defer { directory.remove() }
        for (name, content) in files {
            let path = URL(filePath: directory.file(name))
            try FileManager.default.createDirectory(
                at: path.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(content.utf8).write(to: path)
        }
        if let link {
            try FileManager.default.createSymbolicLink(atPath: directory.file("media/link"), withDestinationPath: link)
        }
        try directory.write("name: shop\nservices: {\(services)}\n", to: "compose.yaml")
        let request = ComposeRequest(environment: [:], currentDirectory: directory.path)
        var ground = ProjectPlan.Ground(isThisMachine: false, files: .real)
        change(&ground)
        return ProjectPlan(try request.load(LocalFiles.real.access), on: ground)
    }

    private static let web = "web: {image: a, volumes: ['./media:/media']}"
    private static let media = MountSpec(source: .volume("shop-media"), target: "/media")
    private static let sealed = MountSpec(source: .tmpfs(sizeBytes: nil), target: "/media", readOnly: true, mode: "755")

    /// `web` as version 0.2.0 deployed it.
    private static func old(_ mounts: MountSpec...) -> ServiceSpec {
        var spec = ServiceSpec(name: "web", image: "a", mounts: mounts)
        spec.configs = [FileSpec(name: "shop.srv-media-logo-txt", target: "/media/logo.txt")]
        return spec
    }

    @Test func `a writable directory is one volume for all who mount it`() throws {
        let plan = try plan("\(Self.web), proxy: {image: b, volumes: ['./media:/www:ro']}")
        #expect(plan.refused.isEmpty && plan.volumes == ["shop-media"], "\(plan.findings)")
        for service in plan.services {
            expectEqual(service.mounts.map(\.source), [Self.media.source])
            expectEqual(service.configs?.map(\.copied), [true])
            expectEqual(service.mounts.first?.readOnly, (service.name == "proxy"))
        }
    }

    @Test func `where writes cannot be kept the whole directory is read-only`() throws {
        for plan in [
            try plan("web: {image: a, volumes: ['./media:/media:ro']}"),
            try plan("web: {image: a, volumes: ['./media:/media'], deploy: {mode: global}}"),
            try plan(
                "web: {image: a, volumes: ['./media:/media'], deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}}"
            ),
        ] {
            #expect(plan.refused.isEmpty && plan.services[0].mounts == [Self.sealed], "\(plan.findings)")
            #expect(plan.services[0].configs?.count == 1)
        }
    }

    @Test func `a large directory is refused with the import command, and mounted after the import`() throws {
        let files = ["media/film": String(repeating: "x", count: (1 << 20) + 1)]
        let message = try #require(try plan(Self.web, files: files).refused.first?.message)
        #expect(message.contains("`hivemind volume import shop-media /") && message.hasSuffix("/media`"))
        #expect(!message.contains("app stop"))
        let running = Self.old(MountSpec(source: .bind("/srv/media"), target: "/media"))
        let inUse = try plan(Self.web, files: files) { $0.present = [running] }.refused.first?.message
        expectEqual(inUse?.contains("run `hivemind app stop shop` so that"), true)
        let imported = try plan(Self.web, files: files) { $0.volumes = ["shop-media"] }
        #expect(imported.refused.isEmpty && imported.services[0].mounts == [Self.media] && imported.files.isEmpty)
        let linked = try plan(Self.web, files: files, link: "missing") { $0.volumes = ["shop-media"] }
        #expect(linked.refused.isEmpty, "\(linked.refused)")
        let small: [ServiceSpec] = try plan(Self.web).services
        let grown = try plan(Self.web, files: files) { ($0.volumes, $0.present) = (["shop-media"], small) }
        expectEqual(grown.refused.first?.message.contains("is now unreadable or too large"), true)
    }

    @Test(arguments: ["missing", "../compose.yaml"])
    func `a link that cannot be copied is refused, also if the volume exists`(link: String) throws {
        let plan = try plan(Self.web, link: link) { $0.volumes = ["shop-media"] }
        expectEqual(plan.refused.first?.message.hasPrefix("the link `link` is broken or leaves"), true)
    }

    @Test func `a mount inside a directory hides its files`() throws {
        let mounts = "['./media:/media', /media/cache, './other:/media/logo.txt:ro']"
        let files = ["media/logo.txt": "1", "media/cache/a": "2", "media/b": "3", "other": "4"]
        let plan = try plan("web: {image: a, volumes: \(mounts)}", files: files)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(plan.services[0][.config].filter { $0.copied == true }.map(\.target), ["/media/b"])
    }

    @Test func `a service of 0.2.0 can stay as it is, with a warning`() throws {
        let present = [Self.old()]
        var plan = try plan(Self.web) { $0.present = present }
        let old = try #require(plan.oldForms(of: present).first)
        #expect(old.mounts.isEmpty && old.configs == present[0].configs)
        plan.keep(oldForm: old, of: present)
        expectEqual(plan.services, [old])
        #expect(plan.findings.contains { $0.message.contains("up --force-recreate") })
    }

    @Test func `automatic volumes of a service of 0.2.0 stay mounted`() throws {
        let same = MountSpec(source: .volume("shop-web-media"), target: "/media")
        // The daemon adds it again, as long as the plan mounts nothing there.
        #expect(try plan(Self.web) { $0.present = [Self.old(same)] }.services[0].mounts.isEmpty)
        let inner = MountSpec(source: .volume("shop-web-media-db"), target: "/media/db")
        try expectEqual(plan(Self.web) { $0.present = [Self.old(inner)] }.services[0].mounts, [Self.media, inner])
    }

    @Test func `an empty directory keeps the volume name that 0.2.0 gave it`() throws {
        let plan = try plan("web: {image: a, volumes: ['./media:/media', './a/media:/a']}")
        expectEqual(plan.services[0].mounts.last?.source, .volume("shop-media"))
        expectEqual(Set(plan.volumes).count, 2)
    }

    @Test func `an anonymous volume stays while its service is deployed, and is new otherwise`() throws {
        func volume(deployed: String?, existing: Set<String>, renews: Bool = false) throws -> String? {
            let mounts = deployed.map { [MountSpec(source: .volume($0), target: "/cache")] }
            return try plan("web: {image: a, volumes: [/cache]}") { ground in
                ground.present = mounts.map { [ServiceSpec(name: "web", image: "a", mounts: $0)] } ?? []
                (ground.volumes, ground.renewsAnonymousVolumes) = (existing, renews)
            }.volumes.first
        }
        let (first, second, third) = ("shop-web-cache", "shop-web-cache-anon2", "shop-web-cache-anon3")
        try expectEqual(volume(deployed: nil, existing: []), first)
        try expectEqual(volume(deployed: first, existing: [first, second]), first)
        try expectEqual(volume(deployed: nil, existing: [first]), second)
        try expectEqual(volume(deployed: second, existing: [second]), second)
        try expectEqual(volume(deployed: second, existing: [second], renews: true), third)
    }
}
