// SPDX-License-Identifier: Apache-2.0

/// FNV-1a: the same in every process, unlike `Hasher`. No secret may depend on it.
public enum StableHash {
    /// - Parameter salt: gives another one for the same bytes.
    @inlinable public static func of(_ bytes: some Sequence<UInt8>, salt: UInt64 = 0) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325 ^ salt) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }

    /// Of 32 bits, hexadecimal: for the end of a name.
    public static func short(_ text: String) -> String {
        String(text.utf8.reduce(0x811c_9dc5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }, radix: 16)
    }
}
