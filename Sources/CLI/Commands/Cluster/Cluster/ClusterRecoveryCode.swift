// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct ClusterRecoveryCode: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recovery-code", abstract: "Show or confirm the code that opens the cluster's backups.",
        subcommands: [RecoveryCodeShow.self, RecoveryCodeConfirm.self])

    static let storageAdvice: String = "store it outside the cluster, apart from the backups"
}

struct RecoveryCodeShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "show", abstract: "Print the cluster's recovery code.",
        discussion: """
            The code opens all backups of this cluster and decrypts its secrets. It never
            changes, so earlier copies stay valid. Run this on a voter, as an admin with
            the permission `secret`. The audit log records it.
            """,
        examples: "cluster recovery-code show")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output: Output = try global.result()
        let answer: Answer<RecoveryCodeView> = try await global.client().call(RecoveryCodeAPI.show)
        let code: String = answer.value.recoveryCode ?? ""
        try output.report(answer, name: code, code)
        output.note("note: this code opens all backups of the cluster; \(ClusterRecoveryCode.storageAdvice)")
        if answer.value.confirmedAt == nil { output.next("cluster recovery-code confirm") }
    }
}

struct RecoveryCodeConfirm: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "confirm", abstract: "Check your copy of the recovery code.",
        discussion: """
            Enter the code from the place where you store it. Until you do, `cluster risks`
            and `doctor` warn about a cluster with backups. Run this on a voter.
            """,
        examples: "cluster recovery-code confirm", "cluster recovery-code confirm --recovery-code-file code")

    @Option(
        "File with the recovery code, or - for standard input (default: prompt, or read a pipe).", valueName: "file",
        completion: .file())
    var recoveryCodeFile: String?
    @Flag(help: "Read the recovery code from standard input.")
    var recoveryCodeStdin: Bool = false
    @OptionGroup var global: GlobalOptions

    mutating func validate() throws {
        recoveryCodeFile = try SecretFlags.path("recovery-code", file: recoveryCodeFile, stdin: recoveryCodeStdin)
    }

    func run() async throws {
        let output: Output = try global.result()
        let code: Secret = try ClusterRestore.read(
            "recovery code", from: recoveryCodeFile ?? "-", output.terminal, isMultiline: false)
        let answer: Answer<RecoveryCodeView> = try await global.client().call(
            RecoveryCodeAPI.confirm, body: RecoveryCodeRequest(recoveryCode: code))
        try output.show(json: answer.body, names: []) { _ in "the recovery code is correct, and is now confirmed\n" }
    }
}
