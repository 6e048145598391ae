// SPDX-License-Identifier: Apache-2.0

/// YAML or JSON that is not a Compose file, with the same limits, and the same words for what is wrong with it.
public enum PlainDocuments {
    /// The documents of a file; `$` means nothing in them, and scalars are what they look like.
    public static func read(_ bytes: [UInt8], file: String) throws(ComposeError) -> [Value] {
        let documents = try Documents(FileText.decode(bytes, file: file), file: file)
        var findings = Findings()
        let values = try documents.values(nil, &findings)
        try findings.throwFaults()
        return values
    }
}
