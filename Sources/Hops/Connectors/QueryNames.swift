// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsStorage

/// The names in a query of DuckDB.
struct QueryNames {
    private(set) var tables: Set<String> = []
    /// The lower-case names that the query defines with WITH.
    private(set) var defined: Set<String> = []
    private var columns: Set<String> = []
    /// The columns that are selected as they are, also under another name.
    private var copied: Set<String> = []
    private var aliases: Set<String> = []
    /// Whether the query renames columns, or selects them by position or pattern. Any column can then be in its result.
    private var hidesNames: Bool = false

    /// The names of a query that returns a whole table.
    init() {}

    /// Parses the query without running it.
    init(_ query: String, engine: Engine) throws {
        let tree = try engine.run("SELECT json_serialize_sql(\(query.sqlText))::VARCHAR AS tree").first?["tree"]
        let root = try Value(json: tree?.plainText ?? "null")
        guard root["statements"]?.list?.count == 1 else {
            throw HopsError(
                .invalid, "invalid query: \(root["error_message"]?.plainText ?? "it has several statements or none")",
                hint: "the query must be one SELECT statement")
        }
        // In `a.b`, the column is `b` of a table, or the struct `a`.
        func names(in node: Value) -> [String] { node["column_names"]?.list?.map { Name.folded($0.plainText) } ?? [] }
        var pending = [root]
        while let node = pending.popLast() {
            if node["type"] == .text("BASE_TABLE"), let name = node["table_name"]?.plainText { tables.insert(name) }
            for entry in node["cte_map"]?["map"]?.list ?? [] {
                defined.insert(entry["key"]?.plainText.lowercased() ?? "")
            }
            columns.formUnion(names(in: node))
            for item in node["select_list"]?.list ?? [] {
                copied.formUnion(names(in: item))
                aliases.insert(Name.folded(item["alias"]?.plainText ?? ""))
            }
            aliases.formUnion(node["replace_list"]?.list?.map { Name.folded($0["key"]?.plainText ?? "") } ?? [])
            let renames = ["rename_list", "column_name_alias"].contains { node[$0]?.list?.isEmpty == false }
            if renames || node["columns"] == .bool(true) || node["type"] == .text("POSITIONAL_REFERENCE") {
                hidesNames = true
            }
            pending += node.list ?? node.members?.map(\.value) ?? []
        }
    }

    /// Whether wrong values can reach the wanted columns of the result. An expression can convert only durations.
    func passesOn(_ column: MisreadColumn, to wanted: [String]) -> Bool {
        let name = Name.folded(column.heading)
        let used = column.content == MisreadColumn.durations ? copied : columns
        return hidesNames || used.contains(name) || (wanted.contains(name) && !aliases.contains(name))
    }
}
