// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import NIOCore
internal import Telemetry

/// An event stream with a `metrics` event at its start and at every interval. Those events have no id.
struct MetricsEvents: BodySource {
    let events: any BodySource
    let backend: NodeBackend
    let node: NodeStatus
    let gauges: NodeGauges
    let requests: APIMetrics
    let samples: SharedAnswers<Int64, ByteBuffer>

    var contentType: String { events.contentType }
    var isEndless: Bool { events.isEndless }
    var resumes: Bool { events.resumes }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await events.produce(to: writer, limits: limits) }
            group.addTask {
                while true {
                    let beat: Int64 = Beat(every: limits.overview).number
                    try await writer.write(try await samples.answer(to: beat) { try await sample() })
                    try await Task.sleep(for: Beat(every: limits.overview).left)
                }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func sample() async throws -> ByteBuffer {
        let text: String = await gauges.metrics() + requests.text
        let view: MonitorRuntimeView = MonitorRuntimeView(
            try await node.status(visibleIn: nil), metrics: text, at: Clock.now())
        var frame: ByteBuffer = ByteBuffer(string: "event: metrics\ndata: ")
        frame.writeBytes(try JSON.encode(view))
        frame.writeString("\n\n")
        return frame
    }
}
