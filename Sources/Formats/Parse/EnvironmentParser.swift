// SPDX-License-Identifier: Apache-2.0
package import APIClient

/// `--env` and `--label`.
package enum EnvironmentParser {
    /// `K=V`; `K` alone takes the value of the caller's environment.
    package static func variable(
        _ text: some StringProtocol, flag: String, environment: (String) -> String?
    ) throws(CLIError) -> (String, String) {
        let form = "use \(flag) NAME=value, or \(flag) NAME to use the value from your environment"
        guard let equals = text.firstIndex(of: "=") else {
            let name = String(text)
            try check(name, flag: flag, form: form)
            guard let value = environment(name) else {
                throw .usage("\(flag) `\(name)`: the variable is not set in your environment", hint: form)
            }
            return (name, value)
        }
        let name = String(text[..<equals])
        try check(name, flag: flag, form: form)
        return (name, String(text[text.index(after: equals)...]))
    }

    private static func check(_ name: String, flag: String, form: String) throws(CLIError) {
        guard !name.isEmpty else { throw .usage("\(flag): missing variable name", hint: form) }
        guard !name.unicodeScalars.contains(where: { $0.properties.isWhitespace || $0.value < 32 }) else {
            throw .usage("\(flag) `\(name)`: a variable name must not contain white space", hint: form)
        }
    }

    /// `K=V`, or `K` for an empty value.
    package static func label(_ text: String) throws(CLIError) -> (String, String) {
        let parts = text.parts(between: "=", maxSplits: 1)
        guard let key = parts.first, !key.isEmpty else {
            throw .usage("--label `\(text)`: missing label name", hint: "use --label name=value")
        }
        return (String(key), parts.count == 2 ? String(parts[1]) : "")
    }
}
