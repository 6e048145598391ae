// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Kubernetes
internal import Model

/// Checks that the new apps of a plan fit into the quotas together. The plan of an app counts only that app.
enum KubeQuota {
    static func check(_ plan: KubePlan, _ client: (String?) -> Client) async throws {
        for (namespace, apps) in Dictionary(grouping: plan.apps, by: \.namespace) where apps.count > 1 {
            try await check(apps, client(namespace))
        }
    }

    private static func check(_ apps: [KubePlan.App], _ client: Client) async throws {
        var namespace = client.namespace
        if namespace == nil { namespace = try await client.call(TokenAPI.whoAmI).value.namespace }
        let quota = try await client.call(QuotaAPI.get, namespace ?? ObjectKey.defaultNamespace).value
        guard let limits = quota.limits, let services = quota.services else { return }
        let new = apps.filter { app in !services.contains { $0.app == app.name } }
        let groups = new.flatMap(\.services).map { NamespaceUse.Group(tasks: $0.replicas, of: $0) }
        // The apps that the plan replaces may shrink, so they do not count.
        let others = services.filter { service in !apps.contains { $0.name == service.app } }
        // Doubles cannot overflow.
        func sum(_ ofOthers: (QuotaView.Service) -> Int64, _ ofTask: (NamespaceUse.Group) -> Int64) -> Double {
            let amounts = others.map { Double(ofOthers($0)) } + groups.map { Double($0.tasks) * Double(ofTask($0)) }
            return amounts.reduce(0, +)
        }
        func require(_ measure: String, _ needed: Double, used: some BinaryInteger, limit: (some BinaryInteger)?) throws
        {
            guard let limit, needed > Double(limit), needed > Double(used) else { return }
            throw CLIError(
                .conflict,
                "the new apps together exceed the quota of namespace `\(quota.namespace)` for \(measure); "
                    + "no app was changed",
                hint:
                    "run `hivemind quota info \(quota.namespace)` to see the usage, or ask an admin to raise the limit")
        }
        let tasks = sum({ Int64($0.tasks) }, { _ in 1 })
        let cpu = sum({ Int64($0.cpuMillis ?? 0) }, { Int64($0.cpuMillis ?? 0) })
        let memory = sum({ $0.memoryBytes ?? 0 }, { $0.memoryBytes ?? 0 })
        try require("apps", Double(quota.used.apps + new.count), used: quota.used.apps, limit: limits.apps)
        try require("tasks", tasks, used: quota.used.tasks, limit: limits.tasks)
        try require("CPU", cpu, used: quota.used.cpuMillis, limit: limits.cpuMillis)
        try require("memory", memory, used: quota.used.memoryBytes, limit: limits.memoryBytes)
    }
}
