// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// A time series. Its points are in order, with times in seconds since 1970.
struct Series: Sendable {
    var labels: [String: String]
    var points: [(time: Double, value: Double)]

    /// In Prometheus's notation, such as `up{job="api"}`.
    var notation: String {
        let pairs = labels.filter { $0.key != "__name__" }.sorted { $0.key < $1.key }.map { "\($0)=\(quoted($1))" }
        let name = labels["__name__"] ?? ""
        return pairs.isEmpty && !name.isEmpty ? name : "\(name){\(pairs.joined(separator: ", "))}"
    }

    var finiteValues: [Double] { points.map(\.value).filter(\.isFinite) }
    var labelsJSON: Value { .object(labels.sorted { $0.key < $1.key }.map { .init($0, .text($1)) }) }
    var pointsJSON: Value { .list(points.map { .list([jsonNumber($0.time), jsonNumber($0.value)]) }) }
}

/// The period that a query covers.
struct Window: Sendable {
    var start, end, step: Int64

    /// About 120 points, no closer than Hivemind's samples.
    init(seconds: Int64, endingAt end: Int64) {
        (start, self.end, step) = (end - seconds, end, max(1, (seconds + 1199) / 1200) * 10)
    }
}

/// A string literal of PromQL, which has the escapes of JSON.
func quoted(_ text: String) -> String { Value.text(text).json }

func jsonNumber(_ number: Double) -> Value {
    abs(number) < 1e15 && number == number.rounded() ? Value(Int64(number)) : Value(number)
}

/// At most three decimals, unless that would hide a small number.
func rounded(_ number: Double) -> String {
    let isPlain = abs(number) >= 0.01 && abs(number) < 1e12
    return jsonNumber(isPlain ? (number * 1000).rounded() / 1000 : number).plainText
}
