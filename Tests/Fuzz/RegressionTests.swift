// SPDX-License-Identifier: Apache-2.0
import BaseText
import Compose
import Dockerfiles
import Expectations
import FeatureAPI
import FoundationEssentials
import Glibc
import Model
import Testing

import struct TestSupport.TemporaryDirectory

@testable import Archive
@testable import Console
@testable import ContainerRuntime
@testable import DockerWriting
@testable import Findings
@testable import ProjectDeploys
@testable import ResourceAPI
@testable import VolumeData

/// Inputs that once took unbounded time or memory.
extension Parsers {
    private static func list(_ count: Int, _ separator: String = ",", _ item: (Int) -> String) -> String {
        (0..<count).map(item).joined(separator: separator)
    }

    /// The error with which a parser rejects the text, if any. The watchdog ends a run that takes too long.
    private func error(of parser: String, _ text: String) throws -> String? {
        let directory: TemporaryDirectory = try TemporaryDirectory("fuzz")
        defer { directory.remove() }
        let target: FuzzTarget = try accepted(FuzzTarget.all.first { $0.name == parser })
        let input: FuzzTarget.Input = try FuzzTarget.Input(Array(text.utf8), at: directory.file("input"))
        do { try Watchdog.run("a regression test of \(parser)") { _ in try target.parse(input) } } catch {
            return "\(error)"
        }
        return nil
    }

    @Test func `braces that start no repetition take linear time`() throws {
        let pattern = String(repeating: "{", count: 4_000) + "}"
        try Watchdog.run("a pattern of braces") { _ in
            for _ in 0..<10 { _ = try JSONSchema(["pattern": .text(pattern)]) }
        }
    }

    @Test func `nested variables of a template do not each search for their end`() throws {
        let text = String(repeating: "${A:-", count: 100_000)
        try Watchdog.run("nested variables") { _ in try accept(if: TemplateSyntax.references(in: text).count == 100_000)
        }
        expectEqual(TemplateSyntax.references(in: "${A:-${B:-b}c} ${C:-{d}").map(\.text), ["${B:-b}c", "b", "{d"])
    }

    @Test func `long lists take linear time`() throws {
        let groups: String = Self.list(150_000, "\n") { "g::\($0):u" }
        let inputs: [(parser: String, text: String, isValid: Bool)] = [
            ("hops-features", "a:struct<\(Self.list(100_000) { "f\($0):int" })>", true),
            ("hops-names", Self.list(100_000) { "f\($0)" }, true),
            ("image-users", "u::1:1\u{1e}\(groups)\u{1e}u", true),
            ("compose-forms", "services: {a: {image: b, volumes: ['\(Self.list(450_000, ":") { _ in "a" })']}}", false),
            ("dockerfile", String(repeating: "A\n", count: 1 << 19), false),
            ("dockerfile", Self.list(10_000, "\n") { "ARG a\($0)=b\nFROM c\($0)" }, true),
            (
                "dockerfile",
                "ARG a=\(String(repeating: "b", count: 500))\nFROM \(String(repeating: "$a", count: 400_000))", false
            ),
        ]
        for input in inputs {
            let isValid: Bool = try error(of: input.parser, input.text) == nil
            expectEqual(isValid, input.isValid, "\(input.parser)")
        }
    }

    @Test func `a missing path with many components is rejected in time`() throws {
        let path = String(repeating: "a/", count: 1_950)
        let message = try error(of: "project-upload", "\(path)\u{1e}\u{1e}\u{1e}0;compose.yaml;;;services: {}")
        expectEqual(message?.contains("no Compose file"), true)
    }

    @Test func `a build secret of flag emojis takes linear time`() throws {
        let secret: Secret = Secret(String(repeating: "\u{1f1e9}", count: 128_000))
        try Watchdog.run("a build secret of flag emojis") { _ in _ = BuildLog(id: "a", hiding: [secret]) }
    }

    @Test func `a variable of flag emojis is searched for a host in linear time`() throws {
        let value: String = "db://user@web:80/" + String(repeating: "\u{1f1e9}", count: 250_000)
        let spec: ServiceSpec = ServiceSpec(name: "a", image: "a", environment: ["URL": value])
        try Watchdog.run("a variable of flag emojis") { _ in
            try accept(if: HostSetting.all(naming: ["web"], in: spec).first?.port == 80)
        }
    }

    @Test func `the arguments of a Dockerfile are expanded by their whole names`() {
        let text: String = "ARG A=x AB=y\nARG TAG=1\nFROM $A/$AB:${TAG}b\nCOPY --from=$ABC a b"
        expectEqual(Dockerfile.images(in: text, arguments: ["TAG": "2"]), ["x/y:2b"])
    }

    @Test func `a schema compiles an item once, however its references spell the index`() throws {
        let references: String = Self.list(50) { ##"{"$ref":"#/anyOf/\##(String(repeating: "0", count: $0 + 1))"}"## }
        let schema: JSONSchema = try JSONSchema(FuzzTarget.json(#"{"anyOf":[{}],"allOf":[\#(references)]}"#))
        expectEqual(schema.nodes.count, 52)
    }

    @Test func `long names in a schema count towards its limits`() throws {
        let name: String = String(repeating: "n", count: 100_000)
        let children: String = Self.list(15_000) { _ in "{}" }
        let pointers: String = ##"{"x-a":{"\##(name)":{"allOf":[\##(children)]}},"$ref":"#/x-a/\##(name)"}"##
        try expectEqual(error(of: "json-schema", pointers + "\u{1e}1")?.containsBytes("too large"), true)

        let keyed: JSONValue = ["x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": [.text(name)]]
        let faults: [JSONSchema.Fault] = try JSONSchema(keyed).check(.array(Array(repeating: ["a": 1], count: 1000)))
            .faults
        expectEqual(faults.first?.message.containsBytes("takes too long"), true)
    }

    @Test func `the XML of a bucket takes linear time`() throws {
        let unclosed: [UInt8] = [UInt8](String(repeating: "<Error ", count: 70_000).utf8)
        try Watchdog.run("tags without an end") { _ in
            try accept(if: BucketAnswer(unclosed).elements("Error").isEmpty)
        }

        // The search for a key's last slash takes quadratic time in a run of flag emojis.
        let flags: String = String(repeating: "\u{1f1e9}", count: 4_096)
        let key: String? = BucketAnswer([UInt8]("<Key>\(flags)</Key>".utf8)).text("Key")
        expectEqual(key?.utf8.count, 8_192)
    }

    @Test func `the search for a number that is out of range does not copy a long key for each number`() throws {
        let key: String = String(repeating: "z", count: 32_000)
        let numbers: String = Self.list(10_000) { _ in "-1" }
        let body: String = #"{"id":"a","action":"install","after":1.5,"\#(key)":[\#(numbers)]}"#
        try Watchdog.run("numbers below a long key") { _ in
            for _ in 0..<100 {
                var message: String = ""
                do { _ = try FuzzTarget.helmRequest(body) } catch { message = "\(error)" }
                try accept(if: message.containsBytes("`after`: 1.5 is out of range"))
            }
        }
    }

    @Test func `the parameters of a transformation take linear time`() throws {
        let parameters: String = Self.list(150_000) { "p\($0)=1" }
        let text: String = "\u{1e}\u{1e}\u{1e}\u{1e}\(parameters),p0=2"
        try expectEqual(error(of: "hops-options", text)?.containsBytes("given twice"), true)
    }

    @Test func `the features of a transformation take linear time`() throws {
        let directory: TemporaryDirectory = try TemporaryDirectory("fuzz")
        defer { directory.remove() }
        let features: [String] = (0..<300_000).map { "f\($0)" }
        let text: String = "log_transform:" + features.suffix(20_000).joined(separator: ",")
        try Watchdog.run("a transformation of many features") { _ in
            let count: Int = try FuzzTarget.transformationCount(text, features: features, store: directory.path)
            try accept(if: count == 20_000)
        }
    }

    @Test func `the keys of a bucket take linear time in flag emojis`() throws {
        let text: String = "aws_access_key_id=\"" + String(repeating: "\u{1f1e9}", count: 125_000)
        let content: SecretBytes = SecretBytes([UInt8](text.utf8))
        try Watchdog.run("keys of flag emojis") { _ in
            try accept(if: (try? BucketCredentials(content, of: nil)) == nil)
        }
    }

    @Test func `a JSON path descends at most three times`() throws {
        try expectEqual(FieldPath("..a..b..c").values(in: ["a": ["b": ["c": 1]]]), [1])
        expectEqual((try? FieldPath("..a..b[?(@..c..d)]")), nil)
    }

    @Test func `an image archive cannot multiply its metadata`() throws {
        let large: String = String(repeating: " ", count: 1 << 20)
        let images: String = Self.list(40) { _ in #"{"Config":"c","Layers":[]}"# }
        let configs: String = "0;c;;;\(large)\u{1e}0;manifest.json;;;[\(images)]"
        try expectEqual(error(of: "image-import", configs)?.containsBytes("MiB of manifests"), true)

        let links: String = Self.list(34, "\u{1e}") { "K;k;;;\(large)\u{1e}2;link\($0)" }
        try expectEqual(error(of: "image-import", links)?.containsBytes("MiB of file names"), true)
    }

    @Test func `the numbers of an image are limited before they are added up`() throws {
        let config: String = #"{"config":{"Healthcheck":{"Test":["CMD","true"],"Retries":9223372036854775807}}}"#
        try expectEqual(ImageConfig(document: Data(config.utf8)).health?.retries, 1000)
        let list: String = #"[{"path":"a","mediaType":"b","digest":"c","size":-9223372036854775808}]"#
        expectEqual((try? LeftOutLayer.all(Array(list.utf8))), nil)
    }

    @Test func `an upload that ends after the first byte of a gzip stream is rejected`() throws {
        let directory: TemporaryDirectory = try TemporaryDirectory("fuzz")
        defer { directory.remove() }
        try Watchdog.run("an upload of one byte") { _ in
            var pair: [Int32] = [-1, -1]
            try accept(
                if: socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &pair) == 0 && write(pair[1], "\u{1f}", 1) == 1)
            let root: Int32 = open(directory.path, O_RDONLY | O_DIRECTORY)
            defer { for descriptor in pair + [root] { close(descriptor) } }
            shutdown(pair[1], Int32(SHUT_WR))
            try accept(if: (try? TarReader.read(to: "/", of: root, TarReader.Options(), socket: pair[0])) == nil)
        }
    }

    @Test func `directories keep their times when a large list of them is finished early`() throws {
        let directory: TemporaryDirectory = try TemporaryDirectory("fuzz")
        defer { directory.remove() }
        let target: String = String(repeating: "t", count: 1 << 20)
        let recipe: String =
            "5;top\u{1e}" + Self.list(36, "\u{1e}") { "x;p;;;mtime=7\u{1e}K;k;;;\(target)\u{1e}5;top/\($0)" }
        let root: Int32 = open(try directory.subdirectory("root").path, O_RDONLY | O_DIRECTORY)
        defer { close(root) }
        try FuzzTarget.Input(FuzzTarget.tar(recipe), at: directory.file("input")).withFile {
            try TarReader.read(to: "/", of: root, TarReader.Options(), file: $0)
        }
        let times: [Int] = ["top", "top/0", "top/35"].map { path in
            var info: stat = stat()
            return fstatat(root, path, &info, 0) == 0 ? info.st_mtim.tv_sec : -1
        }
        expectEqual(times, [0, 7, 7])
    }
}
