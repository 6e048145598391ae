// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct QuotaSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Say how much a namespace may have; what is not named stays.",
        discussion: """
            Whoever deploys, updates, scales or runs more than that is refused at once;
            jobs wait until there is room. What runs already goes on, also above a new
            quota, and can be updated and made smaller.

            Processors and memory count as tasks reserve them (--reserve-cpu,
            --reserve-memory of `app deploy`), or else by their limits. While there is a
            quota of them, a service that names neither is refused.

            Stored objects have default limits in every namespace that has a quota or
            a bound token that may write.

            Examples:
              hivemind quota set team --cpus 8 --memory 16Gi --tasks 100
              hivemind quota set team --apps 20 --volumes 20
              hivemind quota set team --configs 500 --config-size 16Mi --routes 20
              hivemind quota set team --cpus 12 --reset
            """)

    @OptionGroup var quota: QuotaArgument
    @Option(help: ArgumentHelp("Cores that its tasks may reserve together, as 8 or 500m.", valueName: "cores"))
    var cpus: String?
    @Option(help: ArgumentHelp("Memory that its tasks may reserve together, as 16Gi.", valueName: "size"))
    var memory: String?
    @Option(help: ArgumentHelp("Apps it may have.", valueName: "n"))
    var apps: Int?
    @Option(help: ArgumentHelp("Tasks that may be wanted at the same time, those of jobs among them.", valueName: "n"))
    var tasks: Int?
    @Option(help: ArgumentHelp("Volumes it may have, whatever their size.", valueName: "n"))
    var volumes: Int?
    @Flag(help: "Remove the limits that are not named; stored objects get their defaults.")
    var reset = false
    @OptionGroup(title: "Stored objects") var storage: StorageLimitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        let client = global.client(namespace: quota.namespace)
        var limits = NamespaceQuota()
        if !reset {
            let present = try await client.call(QuotaAPI.get, quota.namespace)
            limits = present.value.limits ?? limits
        }
        if let cpus { limits.cpuMillis = try SizeParser.cpuMillis(cpus, flag: "--cpus") }
        if let memory { limits.memoryBytes = try SizeParser.bytes(memory, flag: "--memory") }
        limits.apps = apps ?? limits.apps
        limits.tasks = tasks ?? limits.tasks
        limits.volumes = volumes ?? limits.volumes
        let stored = try storage.limits()
        for (kind, limit) in stored { limits[kind] = limit }
        guard !stored.isEmpty || cpus != nil || memory != nil || apps != nil || tasks != nil || volumes != nil else {
            throw CLIError.usage(
                "what is to be limited? Nothing is named", hint: "--cpus 8 --memory 16Gi, or: hivemind quota rm NAME")
        }
        let answer = try await client.call(QuotaAPI.put, quota.namespace, body: limits)
        try output.show(json: answer.body, names: [quota.namespace]) { style in
            Table(QuotaText.columns, [QuotaText.cells(answer.value)]).rendered(style)
                + (stored.isEmpty ? "" : QuotaText.storage(answer.value).map { "\n" + $0.rendered(style) } ?? "")
        }
        output.next("quota info \(quota.namespace)")
    }
}
