// SPDX-License-Identifier: Apache-2.0

/// Why a project cannot be read: what is wrong, in the order of the files.
public struct ComposeError: Error, Sendable, Equatable, CustomStringConvertible {
    /// Something that a Compose file, or a file it needs, has wrong.
    public struct Fault: Sendable, Equatable, CustomStringConvertible {
        public enum Code: String, Sendable {
            case unreadable, syntax, tooLarge, unknownKey, wrongType, invalidValue, duplicate, missing, cycle, conflict
            case unsetVariable
            /// No file was named, and none was found in the directory or its parents.
            case noProject
        }

        public var code: Code
        /// Nil when no line is to blame, as for a file that was asked for and is not there.
        public var place: Place?
        /// Such as `services.web.ports[0]`; empty when it is about the file.
        public var key: String
        /// What is wrong, and why.
        public var message: String
        /// What to do next.
        public var hint: String?

        public var description: String {
            var text = place.map { "\($0): " } ?? ""
            if !key.isEmpty { text += "\(key): " }
            text += message
            return hint.map { "\(text)\nhint: \($0)" } ?? text
        }
    }

    /// At least one, and `faultsMax` at most: who has more sees them when these are gone.
    public var faults: [Fault]
    /// The variables of the files that were read before the faults ended the reading.
    public var uses: [VariableUse] = []
    public static let faultsMax = 10

    init(_ faults: [Fault]) { self.faults = Array(faults.prefix(Self.faultsMax)) }

    init(_ code: Fault.Code, _ message: String, key: String = "", at place: Place? = nil, hint: String? = nil) {
        faults = [Fault(code: code, place: place, key: key, message: message, hint: hint)]
    }

    public var description: String { faults.map(\.description).joined(separator: "\n") }
}

typealias Fault = ComposeError.Fault

/// Something to know about a project that can be read.
public struct Remark: Sendable, Equatable, CustomStringConvertible {
    public enum Code: String, Sendable {
        /// A variable that is nowhere set was taken as empty.
        case unsetVariable
        /// `A= # note`: the note is the value.
        case commentAsValue
        /// What follows `;`, `&`, `|`, `<` or `>` in a command without a shell: nobody runs it.
        case droppedWords
        /// Taken, but not what was probably meant.
        case doubtful
        /// Has no effect.
        case ignored
    }

    public var code: Code
    /// The service it is about, if one.
    public var service: String?
    /// The path of the key, such as `services.web.command`; for a file of variables, the variable.
    public var key: String
    public var message: String
    public var place: Place?

    public var description: String { "\(place.map { "\($0): " } ?? "")\(key.isEmpty ? "" : "\(key): ")\(message)" }
}

/// What is found on the way: reading goes on after a fault, so that one run shows several.
struct Findings: Sendable {
    private(set) var faults: [Fault] = []
    private(set) var remarks: [Remark] = []
    var uses: [VariableUse] = []
    var blanks: [BlankUse] = []
    private static let remarksMax = 1000

    var isFull: Bool { faults.count >= ComposeError.faultsMax }

    @inline(never) mutating func fail(
        _ code: Fault.Code, _ message: String, key: Trail = Trail(), at place: Place?, hint: String? = nil
    ) {
        // An anchor that is wrong is wrong wherever it is used.
        let isKnown = faults.contains { $0.place == place && $0.message == message && $0.key.hasSuffix(key.last) }
        guard !isFull, !isKnown else { return }
        faults.append(Fault(code: code, place: place, key: key.description, message: message, hint: hint))
    }

    @inline(never) mutating func note(_ code: Remark.Code, _ message: String, key: Trail, at place: Place?) {
        guard remarks.count < Self.remarksMax else { return }
        let remark = Remark(
            code: code, service: key.service, key: key.description, message: message, place: place)
        if !remarks.suffix(50).contains(remark) { remarks.append(remark) }
    }

    @inline(never) mutating func add(_ other: Findings) {
        faults = Array((faults + other.faults).prefix(ComposeError.faultsMax))
        // A file of variables is read once for each use.
        for remark in other.remarks where remarks.count < Self.remarksMax && !remarks.contains(remark) {
            remarks.append(remark)
        }
        for use in other.uses { uses.add(use) }
        blanks += other.blanks
    }

    func throwFaults() throws(ComposeError) {
        if !faults.isEmpty { throw ComposeError(faults) }
    }
}
