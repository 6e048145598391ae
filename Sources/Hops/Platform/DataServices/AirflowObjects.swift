// SPDX-License-Identifier: Apache-2.0
public import HopsModel

public struct DAG: Encodable, Sendable {
    public var id: String
    public var paused: Bool
    public var schedule: String?
    public var nextRun: Timestamp?
    public var owners: [String]
    public var tags: [String]
    public var description: String?

    init?(_ value: Value) {
        guard let id = value["dag_id"]?.text else { return nil }
        (self.id, paused, description) = (id, value["is_paused"] == .bool(true), value["description"]?.text)
        let interval = value["schedule_interval"]
        schedule =
            value["timetable_summary"]?.text ?? interval?["value"]?.text
            ?? (interval?.members == nil ? nil : value["timetable_description"]?.text)
        nextRun = value.isoTime("next_dagrun_run_after") ?? value.isoTime("next_dagrun_create_after")
        owners = value["owners"]?.texts ?? []
        tags = value["tags"]?.list?.compactMap { $0["name"]?.text } ?? []
    }
}

public struct DAGRun: Encodable, Sendable {
    public var id: String
    public var dag: String?
    /// `queued`, `running`, `success` or `failed`.
    public var state: String
    public var type: String?
    public var logicalDate: Timestamp?
    public var started: Timestamp?
    public var ended: Timestamp?
    public var conf: Value?

    public var isOver: Bool { state == "success" || state == "failed" }

    init?(_ value: Value) {
        guard let id = value["dag_run_id"]?.text, let state = value["state"]?.text else { return nil }
        (self.id, self.state, dag, type) = (id, state, value["dag_id"]?.text, value["run_type"]?.text)
        (logicalDate, started, ended) = (
            value.isoTime("logical_date"), value.isoTime("start_date"), value.isoTime("end_date")
        )
        conf = value["conf"]
    }
}

/// One task in one run.
public struct DAGTask: Encodable, Sendable {
    public var id: String
    /// Set for the instances of a mapped task.
    public var mapIndex: Int64?
    public var state: String
    public var tries: Int64?
    public var started: Timestamp?
    public var ended: Timestamp?

    public var name: String { id + (mapIndex.map { "[\($0)]" } ?? "") }

    init?(_ value: Value) {
        guard let id = value["task_id"]?.text else { return nil }
        (self.id, state, tries) = (id, value["state"]?.text ?? "none", value["try_number"]?.integer)
        mapIndex = value["map_index"]?.integer.flatMap { $0 >= 0 ? $0 : nil }
        (started, ended) = (value.isoTime("start_date"), value.isoTime("end_date"))
    }
}

extension Value {
    fileprivate func isoTime(_ name: String) -> Timestamp? { self[name]?.text.flatMap { Timestamp(parsing: $0) } }
}
