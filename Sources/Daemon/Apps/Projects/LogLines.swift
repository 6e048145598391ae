// SPDX-License-Identifier: Apache-2.0
package import Model

/// The end of a child process's log, safe to store and print.
package func lastLines(_ count: Int, of log: [UInt8], hiding secrets: [Secret]) -> [String] {
    var index: SecretIndex = SecretIndex()
    for secret in secrets { index.add(secret) }
    return index.hide(in: String(decoding: log, as: UTF8.self)).split(whereSeparator: \.isNewline).suffix(count)
        .map { (line: Substring) -> String in
            // A builder names the cause at the end of a long line.
            let scalars: Substring.UnicodeScalarView = line.unicodeScalars
            guard scalars.count > 300 else { return oneLine(line, 300) }
            return oneLine(line, 120) + " ... " + oneLine(Substring(scalars.suffix(175)), 175)
        }
}

/// Makes a text from a repository or a server safe to store and print.
package func oneLine(_ text: some StringProtocol, _ length: Int) -> String {
    String(String.UnicodeScalarView(text.unicodeScalars.prefix(length).map { Validation.isControl($0) ? " " : $0 }))
}

/// The values of a `.env` file that are long enough to be passwords, and that a log must therefore not show.
package func passwords(in env: Secret?) -> [Secret] {
    let values: [Substring] = (env?.text ?? "").split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
        .compactMap { $0.split(separator: "=", maxSplits: 1).last }
    return values.flatMap { $0.split { "\"' ".contains($0) } }.filter { $0.count >= 8 }.map { Secret(String($0)) }
}
