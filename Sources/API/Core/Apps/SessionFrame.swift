// SPDX-License-Identifier: Apache-2.0
public import Model

/// What comes out of a session, as it travels: kind u8, length u32 big-endian, payload.
public enum SessionFrame: Hashable, Sendable {
    case output([UInt8])
    case errorOutput([UInt8])
    case ended(code: Int)
    /// Why it broke off: a `Problem`, JSON.
    case failed([UInt8])

    public static let payloadBytesMax = 1 << 20
    private static let headerBytes = 5

    public init(_ output: SessionOutput) {
        switch output {
        case .output(let bytes): self = .output(bytes)
        case .errorOutput(let bytes): self = .errorOutput(bytes)
        case .ended(let code): self = .ended(code: code)
        }
    }

    private var parts: (kind: UInt8, payload: [UInt8]) {
        switch self {
        case .output(let bytes): (1, bytes)
        case .errorOutput(let bytes): (2, bytes)
        case .ended(let code): (3, Array("\(code)".utf8))
        case .failed(let problem): (4, problem)
        }
    }

    /// - Precondition: the payload is at most `payloadBytesMax` long.
    public func append(to bytes: inout [UInt8]) {
        let (kind, payload) = parts
        precondition(payload.count <= Self.payloadBytesMax, "a frame of \(payload.count) bytes")
        bytes.reserveCapacity(bytes.count + Self.headerBytes + payload.count)
        bytes.append(kind)
        for shift in [24, 16, 8, 0] { bytes.append(UInt8(truncatingIfNeeded: payload.count >> shift)) }
        bytes += payload
    }

    /// Takes frames out of what arrives, in pieces of any size.
    public struct Reader: Sendable {
        /// Bytes that are no frame of this program.
        public struct Malformed: Error { public init() {} }

        private var bytes: [UInt8] = []
        private var start = 0

        public init() {}

        public mutating func feed(_ piece: [UInt8]) {
            if start == bytes.count { bytes = piece } else { bytes = Array(bytes[start...]) + piece }
            start = 0
        }

        /// Nil when more has to arrive first. Kinds this program does not know are passed over.
        public mutating func next() throws(Malformed) -> SessionFrame? {
            while bytes.count - start >= SessionFrame.headerBytes {
                var length = 0
                for index in 1...4 { length = length << 8 | Int(bytes[start + index]) }
                guard length <= SessionFrame.payloadBytesMax else { throw Malformed() }
                let end = start + SessionFrame.headerBytes + length
                guard bytes.count >= end else { return nil }
                let (kind, payload) = (bytes[start], Array(bytes[(start + SessionFrame.headerBytes)..<end]))
                start = end
                switch kind {
                case 1: return .output(payload)
                case 2: return .errorOutput(payload)
                case 3:
                    guard let code = Int(String(decoding: payload, as: UTF8.self)) else { throw Malformed() }
                    return .ended(code: code)
                case 4: return .failed(payload)
                default: continue
                }
            }
            return nil
        }
    }
}

/// `POST /v1/sessions`
public struct SessionRequest: Hashable, Codable, Sendable {
    /// Id of a task. `ID_N` names container N of its pod, where the main one is 0.
    public var task: String
    public var purpose: SessionPurpose
    /// With `readFiles`: leave holes out of the tar stream, in GNU tar's sparse format 1.0.
    public var sparse: Bool?

    public init(task: String, purpose: SessionPurpose, sparse: Bool? = nil) {
        self.sparse = sparse
        self.task = task
        self.purpose = purpose
    }
}

public struct SessionView: Hashable, Codable, Sendable {
    public var id: String
    /// Nil for the files of a volume.
    public var task: TaskID?
    /// The name of the target node.
    public var node: String

    public init(id: String, task: TaskID?, node: String) {
        self.id = id
        self.task = task
        self.node = node
    }
}

/// `POST /v1/sessions/{id}/input`
public struct SessionInputView: Hashable, Codable, Sendable {
    /// Bytes that were taken; the rest is to be sent again.
    public var taken: Int

    public init(taken: Int) { self.taken = taken }
}

/// `POST /v1/sessions/{id}/signal`
public struct SessionSignalRequest: Hashable, Codable, Sendable {
    public var signal: String

    public init(signal: String) { self.signal = signal }
}
