// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model

/// What a file of metrics says after some of its records. Each record has only what differs from the one before it; whoever writes
/// and whoever reads go through the same values.
struct MetricFrames: Sendable {
    private static let absent: Int64 = -1
    static let nothing = SIMD16<Int64>(repeating: absent)

    /// Of the last record.
    private(set) var time: Int64
    /// All that the file has named, by their numbers.
    private(set) var subjects: [MetricSubject] = []
    /// By the same numbers, what `MetricPrecision` makes of values; negative where there is none.
    private(set) var codes: [SIMD16<Int64>] = []
    /// Numbers of those that the last record is about.
    private(set) var present: [Int] = []
    private var numbers: [MetricSubject: Int] = [:]

    /// - Parameter start: time at which the file begins.
    init(start: Int64) { time = start }

    // MARK: Writing

    /// - Returns: the record that leads here.
    mutating func append(_ tick: MetricTick) -> [UInt8] {
        var record = PackedWriter()
        record.put(signed: tick.time - time)
        time = tick.time
        let known = subjects.count
        var values: [Int: SIMD16<Int64>] = [:], order: [Int] = []
        values.reserveCapacity(tick.entries.count)
        for entry in tick.entries {
            let number = number(of: entry.subject)
            if values.updateValue(Self.codes(entry), forKey: number) == nil { order.append(number) }
        }
        let gone = present.indices.filter { values[present[$0]] == nil }
        record.put(gone.count)
        for position in gone { record.put(position) }
        present.removeAll { values[$0] == nil }
        let there = Set(present)
        let coming = order.filter { !there.contains($0) }
        record.put(coming.count)
        for number in coming {
            record.put(number)
            if number >= known { Self.put(subjects[number], into: &record) }
        }
        present += coming
        var unchanged = 0
        for number in present {
            let (old, new) = (codes[number], values[number] ?? Self.nothing)
            guard old != new else {
                unchanged += 1
                continue
            }
            Self.put(unchanged: &unchanged, into: &record)
            var mask = 0
            for slot in 0..<16 where old[slot] != new[slot] { mask |= 1 << slot }
            record.put(mask)
            for slot in 0..<16 where mask >> slot & 1 == 1 { record.put(signed: new[slot] - old[slot]) }
            codes[number] = new
        }
        Self.put(unchanged: &unchanged, into: &record)
        return record.bytes
    }

    private mutating func number(of subject: MetricSubject) -> Int {
        // Whoever only reads needs no numbers.
        if numbers.count != subjects.count {
            numbers = Dictionary(keepingFirst: subjects.enumerated().map { ($0.element, $0.offset) })
        }
        if let number = numbers[subject] { return number }
        numbers[subject] = subjects.count
        add(subject)
        return subjects.count - 1
    }

    private mutating func add(_ subject: MetricSubject) {
        subjects.append(subject)
        codes.append(Self.nothing)
    }

    private static func codes(_ entry: MetricTick.Entry) -> SIMD16<Int64> {
        var codes = nothing
        for (slot, metric) in entry.subject.metrics.enumerated() {
            let value = entry.values.slots[slot]
            if value.isFinite { codes[slot] = metric.precision.code(value) }
        }
        return codes
    }

    private static func put(unchanged count: inout Int, into record: inout PackedWriter) {
        guard count > 0 else { return }
        record.put(0)
        record.put(count - 1)
        count = 0
    }

    private static func put(_ subject: MetricSubject, into record: inout PackedWriter) {
        switch subject {
        case .node: record.put(0)
        case .task(let task, let app, let service, let replica):
            record.put(1)
            for text in [task.raw, app.namespace, app.name, service] { record.put(text) }
            record.put(max(0, replica ?? 0))
        case .route(let address, let app, let service):
            record.put(2)
            for text in [address.domain, address.storedPath, app.namespace, app.name, service] { record.put(text) }
        case .port(let port, let app, let service):
            record.put(3)
            record.put(Int(port.number))
            for text in [port.protocol.rawValue, app.namespace, app.name, service] { record.put(text) }
        }
    }

    // MARK: Reading

    /// - Throws: where it is not a record that follows.
    mutating func apply(_ record: ArraySlice<UInt8>) throws(MetricFault) {
        var record = PackedReader(record)
        time &+= try record.signed()
        var gone: Set<Int> = []
        for _ in 0..<(try record.count(upTo: present.count)) {
            gone.insert(try record.count(upTo: present.count - 1))
        }
        if !gone.isEmpty { present = present.indices.filter { !gone.contains($0) }.map { present[$0] } }
        for _ in 0..<(try record.count(upTo: record.left)) {
            let number = try record.count(upTo: subjects.count)
            if number == subjects.count { add(try Self.subject(&record)) }
            present.append(number)
        }
        var position = 0
        while position < present.count {
            let mask = try record.count(upTo: 0xFFFF)
            guard mask > 0 else {
                position += try record.count(upTo: present.count - position - 1) + 1
                continue
            }
            let number = present[position]
            var rest = mask
            while rest > 0 {
                let slot = rest.trailingZeroBitCount
                codes[number][slot] &+= try record.signed()
                rest &= rest - 1
            }
            position += 1
        }
        guard record.left == 0 else { throw MetricFault("a record is longer than its content") }
    }

    private static func subject(_ record: inout PackedReader) throws(MetricFault) -> MetricSubject {
        let kind = try record.count(upTo: 3)
        if kind == 0 { return .node }
        if kind == 2 {
            let address = WebAddress(domain: try record.text(), path: try record.text())
            let app = ObjectKey(namespace: try record.text(), name: try record.text())
            return .route(address, app: app, service: try record.text())
        }
        if kind == 3 {
            let number = try record.count(upTo: Int(UInt16.max))
            guard let transport = PortProtocol(rawValue: try record.text()) else {
                throw MetricFault("a port has an unknown protocol")
            }
            let app = ObjectKey(namespace: try record.text(), name: try record.text())
            return .port(
                HostPort(UInt16(number), protocol: transport), app: app, service: try record.text())
        }
        let task = TaskID(try record.text())
        let app = ObjectKey(namespace: try record.text(), name: try record.text())
        let service = try record.text(), replica = try record.count(upTo: .max)
        return .task(task, app: app, service: service, replica: replica > 0 ? replica : nil)
    }
}

/// What is wrong with a file.
struct MetricFault: Error, Hashable, Sendable, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}

/// Numbers in as few bytes as they need: seven bits a byte, the lowest first.
struct PackedWriter {
    private(set) var bytes: [UInt8] = []

    mutating func put(_ number: Int) { put(UInt64(number)) }

    /// Small ones of either sign are short.
    mutating func put(signed number: Int64) { put(UInt64(bitPattern: number << 1 ^ number >> 63)) }

    mutating func put(_ text: String) {
        put(text.utf8.count)
        bytes.append(contentsOf: text.utf8)
    }

    private mutating func put(_ number: UInt64) {
        var rest = number
        while rest > 127 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 128)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}

struct PackedReader {
    private let bytes: ArraySlice<UInt8>
    private var index: Int

    init(_ bytes: ArraySlice<UInt8>) {
        self.bytes = bytes
        index = bytes.startIndex
    }

    var left: Int { bytes.endIndex - index }

    mutating func signed() throws(MetricFault) -> Int64 {
        let number = try unsigned()
        return Int64(bitPattern: number >> 1) ^ -Int64(bitPattern: number & 1)
    }

    mutating func count(upTo most: Int) throws(MetricFault) -> Int {
        let number = try unsigned()
        guard most >= 0, number <= UInt64(most) else { throw MetricFault("a number in a record is too large") }
        return Int(number)
    }

    mutating func text() throws(MetricFault) -> String {
        let count = try count(upTo: left)
        defer { index += count }
        return String(utf8: bytes[index..<index + count])
    }

    private mutating func unsigned() throws(MetricFault) -> UInt64 {
        var number: UInt64 = 0, shift: UInt64 = 0
        while index < bytes.endIndex, shift < 64 {
            let byte = bytes[index]
            index += 1
            number |= UInt64(byte & 127) << shift
            if byte < 128 { return number }
            shift += 7
        }
        throw MetricFault("a record ends in the middle of a number")
    }
}
