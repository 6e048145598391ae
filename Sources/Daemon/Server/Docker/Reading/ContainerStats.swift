// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import Model
internal import NodeAgent
internal import Replication
internal import Store

/// `GET /containers/{name}/stats`
struct ContainerStats: Sendable {
    let catalog: ContainerCatalog
    let request: DockerRequest

    func reply() async throws -> DockerReply {
        let first: DockerContainer = try await catalog.find(request)
        guard request.flag("stream", default: true) else { return .json(try await sample(first)) }
        guard !request.flag("one-shot") else { throw DockerError(400, "`one-shot` requires stream=false") }
        return .stream { output in
            while let container = try await catalog.snapshot()[first.id] {
                let next: ContinuousClock.Instant = .now + .seconds(1)
                try await output.write(json: try await sample(container))
                try await Task.sleep(until: next)
            }
        }
    }

    /// Measures for a second. A container that does not run has empty statistics.
    private func sample(_ container: DockerContainer) async throws -> JSONValue {
        var all: [String: JSONValue] = [
            "id": .text(container.id), "read": .time(nil), "preread": .time(nil), "num_procs": 0,
        ]
        all["name"] = .text("/" + request.shownName(container.name, in: container.namespace))
        for key in ["pids_stats", "storage_stats", "memory_stats"] { all[key] = [:] }
        all["blkio_stats"] = ["io_service_bytes_recursive": .null]
        for key in ["cpu_stats", "precpu_stats"] { all[key] = Self.cpu(used: 0, elapsed: 0, count: 0) }
        guard container.isUp, let task = container.task,
            let node = try await catalog.backend.state.read({ try $0.node(container.node) }),
            let usage = try await catalog.backend.calls.ask(TaskCall.usage([task]), ofAny: node, deadline: .seconds(10))
                .usage?.first
        else { return .object(all) }
        let now: Timestamp = Clock.now()
        let count: Int = max(1, node.cpuMillis / 1000)
        let lastSecond: Int64 = Int64(usage.cpuPercent * 10_000)
        let used: Int64 = max(usage.cpuMicroseconds ?? 0, lastSecond)
        let age: Int64 = max(1, now - container.createdAt)
        (all["read"], all["preread"]) = (.time(now), .time(now + -1000))
        all["cpu_stats"] = Self.cpu(used: used, elapsed: age + 1000, count: count)
        all["precpu_stats"] = Self.cpu(used: used - lastSecond, elapsed: age, count: count)
        all["pids_stats"] = ["current": .number(usage.threads), "limit": .integer(container.spec.resources.pidsMax)]
        // The usage already excludes the page cache, which clients subtract.
        all["memory_stats"] = [
            "usage": .integer(usage.memoryBytes), "limit": .integer(usage.memoryLimitBytes),
            "max_usage": .integer(usage.memoryPeakBytes ?? 0),
            "stats": ["inactive_file": 0, "total_inactive_file": 0, "cache": 0],
        ]
        var traffic: [String: JSONValue] = JSONValue.zeros(
            numbers: "rx_packets rx_errors rx_dropped tx_packets tx_errors tx_dropped")
        traffic["rx_bytes"] = .integer(usage.networkReceivedBytes)
        traffic["tx_bytes"] = .integer(usage.networkSentBytes)
        all["networks"] = ["eth0": .object(traffic)]
        let disk: [JSONValue] = [("read", usage.diskReadBytes), ("write", usage.diskWrittenBytes)].map {
            ["major": 0, "minor": 0, "op": .text($0.0), "value": .integer($0.1)]
        }
        all["blkio_stats"] = ["io_service_bytes_recursive": .array(disk)]
        return .object(all)
    }

    /// Clients use only the differences of `system_cpu_usage`, so it can count from any moment.
    private static func cpu(used microseconds: Int64, elapsed milliseconds: Int64, count: Int) -> JSONValue {
        let system: UInt64 = UInt64(milliseconds) &* 1_000_000 &* UInt64(count)
        var usage: [String: JSONValue] = JSONValue.zeros(numbers: "usage_in_kernelmode usage_in_usermode")
        usage["total_usage"] = .integer(microseconds &* 1000)
        return [
            "throttling_data": .object(JSONValue.zeros(numbers: "periods throttled_periods throttled_time")),
            "cpu_usage": .object(usage), "system_cpu_usage": .unsigned(system),
            "online_cpus": .number(count),
        ]
    }
}
