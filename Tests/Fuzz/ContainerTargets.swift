// SPDX-License-Identifier: Apache-2.0
import APIModel
import Backend
import Model
import NIOCore
import Orchestrator

@testable import ContainerNetwork
@testable import ContainerRuntime
@testable import DaemonSupport
@testable import Discovery
@testable import TaskLogs
@testable import WebRouting

/// The bytes that a container sends or prints, and the proxy's log of its requests.
extension FuzzTarget {
    static let containers: [FuzzTarget] = [
        FuzzTarget("dns", kib: 64) { try fuzzDNS($0) },
        FuzzTarget("container-output", kib: 128) { try fuzzContainerOutput($0) },
        FuzzTarget("log-lines", kib: 128) { fuzzLogLines($0) },
        FuzzTarget("access-log", kib: 4) { try fuzzAccessLog($0) },
    ]

    private static let dnsClient: IPv4Address = IPv4Address(value: 0x0ad2_000a)

    private static let dnsResponder: Responder = {
        let app: ObjectKey = ObjectKey(name: "shop")
        let endpoints: [IPv4Address] = (0..<60).map { (number: UInt32) -> IPv4Address in
            IPv4Address(value: dnsClient.value + number)
        }
        let ports: [HostPort] = [HostPort(80, protocol: .tcp)]
        var web: NamedService = NamedService(
            app: app, service: "web", isAppDefault: true, vip: IPv4Address(value: 0x0ad3_0001), endpoints: endpoints,
            aliases: ["shop-web-1"], ports: ports)
        web.replicas = [1: endpoints[0], 2: endpoints[1]]
        let db: NamedService = NamedService(
            app: app, service: "db", isAppDefault: false, vip: nil, endpoints: endpoints, ports: ports)
        var client: NameClient = NameClient(address: dnsClient, app: app)
        client.own = OwnNames(service: "web", hostname: "own")
        var table: NameTable = NameTable(index: 1, services: [web, db], clients: [client])
        let mail: ExternalPlace = ExternalPlace(ExternalPlace.Host.name("example.com"), port: ports[0])
        table.externals = [ExternalName(key: ObjectKey(name: "mail"), place: mail)]
        table.twins = IPv6Twins(clusterID: "c1")
        table.ranges = AddressRanges.standard
        let responder: Responder = Responder()
        responder.publish(table)
        return responder
    }()

    /// Reads the input as a container's query, and as the answer of an upstream server.
    private static func fuzzDNS(_ input: Input) throws {
        let packet: ByteBuffer = ByteBuffer(bytes: input.bytes)
        var scratch: Responder.Scratch = Responder.Scratch()
        for overTCP in [false, true] {
            let outcome: Responder.Outcome = dnsResponder.respond(
                to: packet, from: dnsClient.value, overTCP: overTCP, scratch: &scratch)
            guard case .answer(let answer) = outcome else { continue }
            let decoded: DNSMessage? = try? DNSMessage.decode([UInt8](answer.readableBytesView))
            precondition(decoded != nil, "the answer to a query is malformed")
        }

        var offsets: [Int] = []
        let message: DNSMessage = try DNSMessage.decode(input.bytes, ttlOffsets: &offsets)
        let key: AnswerCache.Key = AnswerCache.Key(
            question: [], wantsDNSSEC: nil, checkingDisabled: false, servers: nil)
        var cache: AnswerCache = AnswerCache()
        cache.store(key, input.bytes, message, ttlOffsets: offsets, now: NIODeadline.uptimeNanoseconds(0))
        _ = cache.find(key, now: NIODeadline.uptimeNanoseconds(2_000_000_000))
        let query: DNSQuery = DNSQuery(id: 1, flags: 0, questionLength: 0, type: DNSType.a, dnsClass: 1, edns: nil)
        var alias: Responder.Answer = Responder.Answer(query, packet, limit: 65_535)
        alias.finishAlias(DNSName.root, message)
    }

    /// A test cannot link the program `hivemind-log`, so `LineSplitter.swift` is a link to its file.
    private static func fuzzLogLines(_ input: Input) {
        let reads = input.bytes.split(separator: 0x1e)
        for isTerminal in [false, true] {
            var splitter = LineSplitter(stream: "", isTerminal: isTerminal)
            var restored: [UInt8] = []
            // Without a time and a stream, the text starts after four bytes.
            func restore(_ record: [UInt8]) {
                restored += record.dropFirst(4).dropLast(record.starts(with: "  F ".utf8) ? 0 : 1)
            }
            for bytes in reads { splitter.take(bytes, at: [], record: restore) }
            splitter.finish(at: [], record: restore)
            precondition(isTerminal || restored == reads.flatMap { $0 }, "the records differ from the output")
        }
    }

    private static func fuzzContainerOutput(_ input: Input) throws {
        var parts: [[UInt8]] = input.bytes.split(separator: 0x1e, maxSplits: 3, omittingEmptySubsequences: false)
            .map { (part: ArraySlice<UInt8>) -> [UInt8] in [UInt8](part) }
        while parts.count < 4 { parts.append([]) }

        _ = CheckOutput.text([UInt8](parts[1].suffix(4_000)))
        for code in [0, 1] {
            var answer: QueueAnswer = QueueAnswer(["count"], in: "app/web")
            _ = answer.add(.errorOutput(parts[1]))
            if answer.add(.output(parts[1])) == nil { _ = answer.add(.ended(code: code)) }
        }

        // A process chooses its name and its arguments. The kernel writes the numbers.
        let name: String = String(decoding: parts[2].prefix(15), as: UTF8.self)
        let numbers: String = String(repeating: " 1", count: 30)
        let process: ProcessFacts? = ProcessFacts(stat: "7 (\(name)) S\(numbers)", status: "Uid:\t0\t0\nPid:\t7\n")
        _ = process?.command(String(decoding: parts[2], as: UTF8.self))

        let packet: [UInt8] = [UInt8](parts[3].prefix(128))
        packet.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) -> Void in _ = WebSocketFrames.sender(bytes) }

        var joiner: TaskLogJoiner = TaskLogJoiner()
        var joined: [TaskLogJoiner.Line] = []
        for bytes in parts[0].split(separator: 0x0a) {
            if let record = TaskLogRecord(bytes), let line = joiner.take(record) { joined.append(line) }
        }
        joined += joiner.rest()
        let lines: [AppLogLine] = joined.map { (line: TaskLogJoiner.Line) -> AppLogLine in
            let text: String = TaskLogLine(line).text
            return AppLogLine(task: TaskID("t"), service: "web", at: line.at, stream: line.stream, text: text)
        }
        let copy: JobResults.Copy = JobResults.Copy(copy: 1, task: "t")
        var results: JobResults = JobResults(job: "job", state: .running, copies: 1, items: [copy])
        results.take(lines)
        try accept(if: !lines.isEmpty)
    }

    private static func fuzzAccessLog(_ input: Input) throws {
        _ = TraceParent(input[1])
        let bytes: [UInt8] = [UInt8](input.bytes[..<(input.bytes.firstIndex(of: 0x1e) ?? input.bytes.count)])
        let found: ProxyRequestLine? = bytes.withUnsafeBufferPointer { ProxyRequestLine($0) }
        let line: ProxyRequestLine = try accepted(found)
        let answerer: RequestRecord.Answerer = RequestRecord.Answerer(
            app: ObjectKey(name: "shop"), service: "web", replica: 1, task: TaskID("t"))
        let record: RequestRecord = RequestRecord(line.request, namespace: "default", answerer: answerer)
        _ = RouteSpan.make(record)
        _ = RequestRecord(record.text, endedAt: Timestamp(milliseconds: 1_800_000_000_000))?.line(node: "node")
    }
}
