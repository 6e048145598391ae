// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

package enum ProbeParser {
    /// `/healthz`, `:8080/healthz`, `8080/healthz`, `:8080`
    package static func http(_ text: String, flag: String) throws(CLIError) -> HealthCheck.Probe {
        let port = text.prefix { $0 != "/" }
        let path = String(text[port.endIndex...])
        if port.isEmpty { return .http(path: path, port: nil) }
        guard let number = UInt16(port.hasPrefix(":") ? port.dropFirst() : port), number > 0 else {
            throw .usage(
                "\(flag) `\(text)`: `\(port)` is not a port", hint: "use a form like /healthz or :8080/healthz")
        }
        return .http(path: path.isEmpty ? "/" : path, port: number)
    }
}
