// SPDX-License-Identifier: Apache-2.0
import Archive
import BackupFormat
import BaseText
import FeatureAPI
import FoundationEssentials
import Glibc
import Model
import Programs
import RaftLog
import Store

@testable import ClusterBackups
@testable import ContainerRuntime
@testable import NodeUpgrade
@testable import ProjectDeploys
@testable import Projects

/// The files that a caller sends to the daemon, or names for it to download. Grammars/uploads.txt has the formats.
extension FuzzTarget {
    static let uploads: [FuzzTarget] = [
        FuzzTarget("upgrade-package", kib: 8) { try fuzzPackage($0) },
        FuzzTarget("backup-manifest", kib: 1024) { try fuzzBackupManifest($0) },
        FuzzTarget("backup-export", kib: 1024) { try fuzzBackupExport($0) },
        FuzzTarget("project-upload", kib: 64) { try fuzzProjectUpload($0) },
    ]

    private static func fuzzPackage(_ input: Input) throws {
        _ = try StagedPackage.architecture(of: input.path)
        guard let label = StagedPackage.label(ofFolder: input[1]), let version = label.version else { throw Rejected() }
        _ = UpgradePlan.isDowngrade(from: StagedPackage.version(input[2]) ?? "0.3.0", to: version)
        try UpgradePlan.check(version: version, against: FeatureLevel.previous)
    }

    private static func fuzzBackupManifest(_ input: Input) throws {
        var contents: RepositoryContents = RepositoryContents(files: [])
        for line in input[1].splitBytes(at: "\n") {
            let words: [String] = line.splitBytes(at: " ")
            let tags: [String] = Array(words.dropFirst())
            contents.files.append(RepositoryContents.File(id: line, name: words.first ?? "", tags: tags))
        }
        for backup in contents.backups {
            precondition(Timestamp(backup.at.description) != nil, "a restore would store a time that it cannot read")
        }
        let manifest: ClusterManifest = try ClusterManifest.decode([UInt8](input[0].utf8))
        let digests: [String] = manifest.images.map { $0.digest }
        _ = contents.next(.manual, at: manifest.createdAt, images: digests)
        _ = contents.expired(keep: manifest.rule.retention)
    }

    /// Adds correct checksums, so that mutations reach the code behind them.
    private static func fuzzBackupExport(_ input: Input) throws {
        let line: [UInt8] = [UInt8]("\(input[1])\n".utf8)
        let digits: String = String(CRC32C.of(line[...]), radix: 16)
        let zeros: String = String(repeating: "0", count: 8 - digits.count)
        let manifest: String = "\(input[1])\n\(zeros)\(digits)\n"
        let quoted: String = String(decoding: try JSON.encode(manifest), as: UTF8.self)
        let body: [UInt8] = [UInt8]("\(BackupFile.mark){\(input[0]),\"manifest\":\(quoted)}\n\(input[2])".utf8)
        var reader: BackupCheck = BackupCheck()
        reader.take(body)
        _ = try? reader.finish("a truncated backup")
        let sum: String = String(Digest.of(body).dropFirst(7))
        reader.take([UInt8]("\(sum)\n".utf8))
        let contents: BackupCheck.Contents = try reader.finish("the backup")
        _ = try SnapshotManifest(decoding: [UInt8](contents.head.manifest.utf8)).name
    }

    private static func fuzzProjectUpload(_ input: Input) throws {
        let directory: String = input.path + ".project"
        try accept(if: mkdir(directory, 0o700) == 0)
        // Unlike Foundation, `rm` copes with trees of any depth.
        let removal: ProgramStart = ProgramStart("rm", ["-rf", "--one-file-system", directory])
        defer { _ = try? removal.run(bytesMax: 4_096, within: .seconds(60)) }

        var job: ProjectJob = ProjectJob(app: ObjectKey(name: "app"), origin: .archive, directory: directory)
        job.paths = Array(input[0].splitBytes(at: ",").prefix(256))
        job.domains = input[1].splitBytes(at: ",")
        job.env = input[2].isEmpty ? nil : Secret(input[2])
        let parts: [String] = input.text.splitBytes(at: "\u{1e}", maxSplits: 3, omittingEmpty: false)
        _ = try Input(tar(parts.last ?? ""), at: job.upload)
        let project: ProjectTranslation = try ReceivedProject.translate(job)
        let answer: Data = try ProjectTranslator.answer(project)
        _ = try JSON.decodeExact(ProjectTranslation.self, from: answer)
    }
}
