// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// Names of projects: lower case, digits, `_` and `-`, the first a letter or a digit.
enum ProjectName {
    /// Makes a name of any text; empty when nothing is left.
    static func make(_ text: String) -> String {
        let allowed = text.lowercased().filter { $0.isASCIIAlphanumeric(or: "_-") }
        return String(allowed.drop { $0 == "_" || $0 == "-" })
    }

    /// A name that somebody asked for is not changed behind his back.
    static func check(_ name: String, from source: String) throws(ComposeError) -> String {
        let made = make(name)
        guard made == name, !made.isEmpty else {
            throw ComposeError(
                .invalidValue,
                "invalid project name `\(name)` from \(source): use only lower-case letters, digits, `_` and "
                    + "`-`", hint: made.isEmpty ? nil : "use `\(made)`")
        }
        return name
    }
}
