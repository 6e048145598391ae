// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import NIOCore
internal import Store

/// Streams the audit log, oldest entry first, one page at a time.
struct AuditExport: BodySource {
    private let state: StateMachine
    /// Later entries are left out, so the export ends on a busy cluster too.
    private let lastIndex: UInt64
    private let format: AuditEntry.Format
    private let since: Timestamp?
    private let until: Timestamp?
    private let namespace: String?

    var contentType: String { format == .csv ? "text/csv; charset=utf-8" : "application/x-ndjson" }
    var isEndless: Bool { false }

    init(_ request: APIRequest, state: StateMachine, through index: UInt64) throws {
        let name: String = request.query["format"] ?? "jsonl"
        guard let format = AuditEntry.Format(rawValue: name) else {
            throw Problem(.badRequest, "unknown format \(Validation.shown(name))", hint: "use jsonl or csv")
        }
        self.state = state
        self.format = format
        lastIndex = index
        since = try Self.time("since", request)
        until = try Self.time("until", request)
        namespace = try request.namespaceFilter()
        if let since, let until, since > until {
            throw Problem(.badRequest, "the time range ends before it starts", hint: "swap `since` and `until`")
        }
    }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        do {
            if format == .csv { try await writer.write(ByteBuffer(string: AuditEntry.csvHeader)) }
            var position: AuditPosition = AuditPosition()
            while position.index <= lastIndex {
                let rows: [TimelineRow] = try await state.read { [position] in
                    try $0.auditEntries(after: position, limit: AuditCursor.pageSize)
                }
                guard let last = rows.last else { return }
                position = AuditPosition(index: last.index, sub: last.sub)
                var text: String = ""
                for row in rows where includes(row) {
                    text += format == .csv ? AuditEntry(row).csv : try AuditEntry(row).json() + "\n"
                }
                if !text.isEmpty { try await writer.write(ByteBuffer(string: text)) }
            }
        } catch is CancellationError {
            // The server would end the body normally after a cancellation, and the export would look complete.
            throw Problem(.busy, "the export was interrupted")
        }
    }

    private func includes(_ row: TimelineRow) -> Bool {
        guard row.index <= lastIndex, row.at >= since ?? row.at, row.at <= until ?? row.at else { return false }
        return namespace == nil || row.namespace == namespace
    }

    private static func time(_ name: String, _ request: APIRequest) throws -> Timestamp? {
        guard let text = request.query[name] else { return nil }
        guard let time = Timestamp(text) else {
            throw Problem(
                .badRequest, "invalid time \(Validation.shown(text)) in `\(name)`",
                hint: "use a time such as 2026-03-01T12:30:05Z")
        }
        return time
    }
}
