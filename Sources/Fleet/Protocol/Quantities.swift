// SPDX-License-Identifier: Apache-2.0
package import Model

/// CPU and memory in the notation of Kubernetes, such as `500m` and `256Mi`.
package struct Quantities: Codable, Sendable {
    package var cpu: String?
    package var memory: String?

    package init(cpu: String?, memory: String?) { (self.cpu, self.memory) = (cpu, memory) }

    package func cpuMillis() throws(Problem) -> Int? {
        try Self.value(cpu, of: "CPU", units: ["": 1000, "m": 1], example: "`0.5` or `250m`").map { Int($0) }
    }

    package func memoryBytes() throws(Problem) -> Int64? {
        let units: [String: Double] = [
            "": 1, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "Ki": 0x1p10, "Mi": 0x1p20, "Gi": 0x1p30, "Ti": 0x1p40,
        ]
        return try Self.value(memory, of: "memory", units: units, example: "`256Mi` or `1Gi`")
    }

    private static func value(_ text: String?, of kind: String, units: [String: Double], example: String)
        throws(Problem) -> Int64?
    {
        guard let text, !text.isEmpty else { return nil }
        let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
        guard let number = Double(digits), let scale = units[String(text[digits.endIndex...])], number * scale < 1e15
        else {
            throw Problem(.invalidSpec, "invalid \(kind) quantity \(Validation.shown(text))", hint: "write \(example)")
        }
        return Int64((number * scale).rounded())
    }
}
