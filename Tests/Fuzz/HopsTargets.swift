// SPDX-License-Identifier: Apache-2.0
import HopsModel

@testable import HopsFeatures
@testable import HopsStorage
@testable import HopsViews

extension FuzzTarget {
    static let hops: [FuzzTarget] = [
        FuzzTarget("hops-json", kib: 1024) { _ = try Value(json: $0.bytes).json },
        FuzzTarget("hops-features", kib: 1024) { _ = try Feature.list(parsing: [$0.text]).map(\.type.sql) },
        FuzzTarget("hops-names", kib: 1024) { _ = try Name.list([$0.text], of: "column") },
        FuzzTarget("hops-join", kib: 64) { input in
            _ = try? WindowClause(parsing: input.text)
            _ = try JoinSpec(parsing: input.text)
        },
        FuzzTarget("hops-options", kib: 64) { input in
            _ = Timestamp(parsing: input[0])?.description
            _ = try? parseSeconds(input[1])
            _ = try? Embedding(parsing: input[2])
            _ = try? [Split](parsing: [input[5]]).ranges(rows: 1_000)
            _ = try Parameters.parse(input[4])
            _ = try DateFormat(input[3])
        },
        FuzzTarget("hops-filter", kib: 256) { input in
            _ = try RowFilter(parsing: input.text).sql { Field($0, (try? FeatureType(parsing: $0)) ?? .string) }
        },
        FuzzTarget("hops-check", kib: 256) { input in
            let features: [Feature] = try Feature.list(parsing: ["int:int,double:double,timestamp:timestamp,string"])
            let group: FeatureGroup = try FeatureGroup(name: "g", features: features, primaryKey: ["int"])
            _ = try CheckRule(parsing: input.text, for: group)
        },
        FuzzTarget("hops-entry", kib: 64) { _ = try Value(entry: $0.text) },
        FuzzTarget("hops-time-unit", kib: 64) { _ = try TimeUnit(parsing: $0[0]).microseconds(Int64($0[1]) ?? .min) },
        FuzzTarget("hops-definitions", kib: 256) { _ = try Definitions(yaml: $0.text, file: "features.yaml") { $0 } },
        FuzzTarget("hops-csv", kib: 1024) { input in
            var table: TextTable = try table()
            try table.readCSV(input.path, layout: CSVLayout(input.path, schema: table.schema, options: table.options))
        },
        FuzzTarget("hops-json-rows", kib: 1024) { input in
            var table: TextTable = try table()
            try table.readJSON(input.path)
        },
    ]

    /// The number of transformations that a text gives for a view with these features.
    static func transformationCount(_ text: String, features: [String], store root: String) throws -> Int {
        let fields: [Field] = features.map { Field($0, .double) }
        return try Transformation.resolve([text], fields: fields, in: FeatureStore(root: root)).count
    }

    /// Other columns get an inferred type.
    private static func table() throws -> TextTable {
        let features: String =
            "i:int,d:double,m:decimal(9,2),t:timestamp,y:binary,l:array<struct<a:date,b:array<float>>>"
        let fields: [Field] = try Feature.list(parsing: [features]).map { Field($0.name, $0.type) }
        return try TextTable("input", schema: Schema(fields: fields, required: []), options: InputOptions())
    }
}
