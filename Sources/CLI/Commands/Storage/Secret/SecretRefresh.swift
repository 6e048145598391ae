// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct SecretRefresh: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "refresh", abstract: "Refresh a linked secret from its external store now.",
        discussion: """
            Apps get a new value as after `secret set`. The same value changes nothing.
            """,
        examples: "secret refresh db-password")

    @OptionGroup var secret: NameArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try secret.required("secret")
        let (client, output) = try global.connect(scope)
        let update = try SecretUpdate(client, output, wait)
        let answer: Answer<SecretView> = try await client.call(SecretSourceAPI.refresh, name)
        try await update.follow(answer.value)
        try output.report(
            answer, name: name, "secret `\(name)` \(answer.value.unchanged == true ? "unchanged" : "updated")")
        output.next("secret info \(name)")
    }
}

/// Waits until the apps that use a secret have its new version.
struct SecretUpdate {
    /// Nil with `--no-wait`.
    private let watch: NewVersionWatch?

    init(_ client: Client, _ output: Output, _ wait: WaitOptions) throws {
        let timeout: WaitTimeout = try wait.limit()
        let made = NewVersionWatch(
            client: client, output: output, timeout: timeout, started: output.terminal.elapsed(), kind: "secret")
        watch = wait.isNotWaiting ? nil : made
    }

    func follow(_ secret: SecretView) async throws {
        guard let watch, secret.unchanged != true else { return }
        for app in secret.versions.first?.usedBy ?? [] { try await watch.follow(app, secret.version) }
    }
}
