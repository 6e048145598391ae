// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct QuotaSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "set", abstract: "Set the resource quota of a namespace.",
        discussion: """
            Limits that you do not specify stay unchanged. A deploy, update, scale or run
            that would exceed the quota is rejected immediately. Jobs wait until they fit
            in the quota. Running apps keep running even if they exceed a new quota, and
            can be updated and scaled down.

            CPU and memory usage is the sum of the tasks' reservations (--reserve-cpu and
            --reserve-memory of `app deploy`). A task without a reservation counts with its
            limit. While a CPU or memory quota is set, a service that has neither a
            reservation nor a limit is rejected.

            The default limits under STORED OBJECTS apply to every namespace that has a
            quota, or a token that is restricted to it and has write access.
            """,
        examples: "quota set team --cpus 8 --memory 16Gi --tasks 100", "quota set team --apps 20 --volumes 20",
        "quota set team --configs 500 --config-size 16Mi --routes 20", "quota set team --cpus 12 --reset")

    @OptionGroup var quota: QuotaArgument
    @Option("Total CPU cores that the namespace's tasks may reserve, such as 8 or 500m.", valueName: "cores")
    var cpus: String?
    @Option("Total memory that the namespace's tasks may reserve, such as 16Gi.", valueName: "size") var memory: String?
    @Option("Maximum number of apps.", valueName: "n") var apps: Int?
    @Option("Maximum number of tasks that should run, including those of jobs.", valueName: "n") var tasks: Int?
    @Option("Maximum number of volumes, regardless of their size.", valueName: "n") var volumes: Int?
    @Flag(
        help: "Remove all limits that this command does not specify. Limits on stored objects return to their defaults."
    )
    var reset = false
    @OptionGroup(title: "Stored objects") var storage: StorageLimitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        let client = global.client(namespace: quota.namespace)
        let stored = try storage.limits()
        guard !stored.isEmpty || cpus != nil || memory != nil || apps != nil || tasks != nil || volumes != nil else {
            throw CLIError.usage(
                "no limit specified",
                hint: "specify a limit such as --cpus 8 --memory 16Gi, or run `hivemind quota rm NAME` to delete "
                    + "the quota")
        }
        let answer = try await client.edit(QuotaAPI.get, QuotaAPI.put, quota.namespace) { present in
            var limits: NamespaceQuota = (reset ? nil : present?.limits) ?? NamespaceQuota()
            if let cpus { limits.cpuMillis = try SizeParser.cpuMillis(cpus, flag: "--cpus") }
            if let memory { limits.memoryBytes = try SizeParser.bytes(memory, flag: "--memory") }
            limits.apps = apps ?? limits.apps
            limits.tasks = tasks ?? limits.tasks
            limits.volumes = volumes ?? limits.volumes
            for (kind, limit) in stored { limits[kind] = limit }
            return limits
        }
        try output.show(json: answer.body, names: [quota.namespace]) { style in
            Table(QuotaText.columns, [QuotaText.cells(answer.value)]).rendered(style)
                + (stored.isEmpty ? "" : QuotaText.storage(answer.value).map { "\n" + $0.rendered(style) } ?? "")
        }
        output.next("quota info \(quota.namespace)")
    }
}
