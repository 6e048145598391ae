// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Compose

extension CLIError {
    /// Everything that is wrong with files.
    package static func faults(_ error: ComposeError, hint: String? = nil) -> CLIError {
        var lines: [String] = []
        for fault in error.faults {
            var line = fault.place.map { "\($0): " } ?? ""
            if !fault.key.isEmpty { line += "\(fault.key): " }
            line += fault.message
            // Of several, each stands beside what it is about.
            if error.faults.count > 1, let own = fault.hint { line += "; \(own)" }
            lines.append(line)
        }
        let only = error.faults.count == 1 ? error.faults[0].hint : nil
        return .usage(lines.joined(separator: "\n"), hint: hint ?? only ?? "nothing was changed")
    }
}
