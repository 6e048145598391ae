// SPDX-License-Identifier: Apache-2.0
import APIModel
import Admission
import ContainerRuntime
import HTTPClient
import Model
import Orchestrator

@testable import Compliance
@testable import ModelWeights
@testable import VolumeData

/// The replies of servers that a caller names, and of the programs that read a caller's images and repositories.
extension FuzzTarget {
    static let replies: [FuzzTarget] = [
        FuzzTarget("model-hub", kib: 1024) { try fuzzModelHub($0) },
        FuzzTarget("model-download", kib: 64) { try fuzzModelDownload($0) },
        FuzzTarget("backup-store", kib: 512) { try fuzzBackupStore($0) },
        FuzzTarget("scan-report", kib: 1024) { try fuzzScanReport($0) },
    ]

    private static let replyTime: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)

    private static func fuzzModelHub(_ input: Input) throws {
        let hub: HubAddress = try HubAddress("https://hub.example.com")
        if let link = HubAnswers.next(input[2]) { _ = HubAddress.next(link, from: "\(hub)/api/models?a=b") }
        _ = HubClient.resetSeconds([input[3]])
        _ = WeightsFetch.pause(after: 1, wish: RetryAfter.seconds(input[4], now: replyTime))

        let found: [HubModelSummary] = (try? HubAnswers.list([UInt8]("[\(input[0])]".utf8), from: hub)) ?? []
        for summary in found { _ = summary.withRuntimes }
        let tree: [WeightsFile] = (try? HubAnswers.tree([UInt8](input[1].utf8), from: hub)) ?? []
        let question: HubQuestion = HubQuestion(hub, "a/b", revision: "main", token: nil)
        let model: HubModel = try HubAnswers.model([UInt8](input[0].utf8), of: question)

        let node: RuntimePlan.Node = RuntimePlan.Node(name: "node", memoryBytes: 8 << 30, devices: [])
        // `ModelHubs.findModel` rejects larger files and models before it selects any.
        let bytesMax: Int64 = 1 << 46
        for listed in [model.files, tree] where listed.allSatisfy({ $0.sizeBytes <= bytesMax }) {
            var total: Int64 = 0
            for file in listed where file.sizeBytes > 0 { total += file.sizeBytes }
            guard total < 4 * bytesMax, let files = try? WeightsPlan.select(listed, FileSelection()) else { continue }
            _ = WeightsMemory.estimate(files)
            _ = RuntimePlan(model.traits, files: files, name: "b").proposal(on: [node])
        }
    }

    private static func fuzzModelDownload(_ input: Input) throws {
        let head = HubFileHead(
            status: input[0] == "200" ? 200 : 206,
            headers: ["Content-Type": input[1], "Content-Length": input[2], "Content-Range": input[3]])
        _ = head.announces(10..<80)
        try head.check(WeightsFile(path: "model.gguf", sizeBytes: 80, digest: nil), at: 10..<80, of: "example.com")
    }

    private static func fuzzBackupStore(_ input: Input) throws {
        let body: [UInt8] = [UInt8](input[0].utf8)
        let answer: BucketAnswer = BucketAnswer(body)
        _ = answer.text("NextContinuationToken")
        for item in answer.elements("Contents") + answer.elements("Upload") {
            _ = VolumeBackupPlan.file(at: item.text("Key") ?? "", bytes: Int64(item.text("Size") ?? "") ?? 0)
            _ = Timestamp(item.text("Initiated") ?? "")
        }
        let fault: BucketFault = BucketFault(HTTPResponse(status: 400, headers: [:], body: body, url: ""))
        _ = fault.problem("s3://b", "example.com", nil, now: replyTime)

        // The daemon keeps the last 8 KiB of restic's errors.
        let errors: [UInt8] = [UInt8](input[2].utf8.suffix(8_192))
        _ = ResticFault(String(decoding: errors, as: UTF8.self), status: 1, hiding: [Secret("password")])
        var progress: ResticProgress = ResticProgress()
        _ = progress.advances(with: errors)

        _ = try? BucketCredentials(SecretBytes([UInt8](input[3].utf8)), of: nil)
        _ = try? BucketHost(input[4])
        _ = try? BucketPlace(input[5])

        for snapshot in try ResticRepository.snapshots([UInt8](input[1].utf8)) {
            _ = VolumeBackupPlan.file(at: snapshot.name, bytes: snapshot.bytes)
        }
    }

    private static func fuzzScanReport(_ input: Input) throws {
        let report: [UInt8] = [UInt8](input[0].utf8)
        // The daemon keeps the last 16 KiB of the scanner's log.
        _ = TrivyOutput.cause(inLog: [UInt8](input[2].utf8.suffix(16_384)))
        try? TrivyOutput.check(sbom: report, SBOMRequest.Format.cyclonedx)
        _ = try TrivyOutput.scan(report, metadata: [UInt8](input[1].utf8), now: replyTime)
    }
}
