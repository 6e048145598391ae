// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import CryptoExtras
internal import FoundationEssentials
internal import Model
internal import Programs

/// A key file of restic for a random password, in the format of restic's design document.
///
/// Restic makes scrypt take half a second, at each of its starts. That protects only a password that can be guessed.
struct ResticKey {
    private struct File: Encodable {
        let kdf: String = "scrypt"
        let N: Int = 2, r: Int = 1, p: Int = 1
        var salt: Data
        var data: Data
    }

    let bytes: [UInt8]
    var name: String { Hexadecimal.text(SHA256.hash(data: bytes)) }

    /// - Parameter master: the output of `restic cat masterkey`.
    init(master: [UInt8], password: Secret) throws {
        var file: File = File(salt: SymmetricKey(size: .init(bitCount: 512)).withUnsafeBytes { Data($0) }, data: Data())
        let derived: [UInt8] = try KDF.Scrypt.deriveKey(
            from: Array(password.text.utf8), salt: file.salt, outputByteCount: 64, rounds: file.N, blockSize: file.r,
            parallelism: file.p
        ).withUnsafeBytes { Array($0) }
        let nonce: [UInt8] = SymmetricKey(size: .bits128).withUnsafeBytes { Array($0) }
        let text: [UInt8] = Array(
            try AES._CTR.encrypt(master, using: SymmetricKey(data: derived[..<32]), nonce: .init(nonceBytes: nonce)))
        var pad: [UInt8] = nonce
        try AES.permute(&pad, key: SymmetricKey(data: derived[32..<48]))
        file.data = Data(nonce + text + Self.poly1305(text, key: derived[48...] + pad))
        bytes = Array(try JSONEncoder().encode(file))
    }

    /// RFC 8439, section 2.5, which swift-crypto offers only as part of ChaChaPoly. A number has 13 digits of 10 bits.
    static func poly1305(_ message: [UInt8], key: [UInt8]) -> [UInt8] {
        func regroup(_ digits: [Int], from old: Int, to new: Int, count: Int) -> [Int] {
            var result: [Int] = Array(repeating: 0, count: count)
            for bit in 0..<min(digits.count * old, count * new) {
                result[bit / new] |= ((digits[bit / old] >> (bit % old)) & 1) << (bit % new)
            }
            return result
        }
        func number(_ bytes: some Sequence<UInt8>) -> [Int] { regroup(bytes.map(Int.init), from: 8, to: 10, count: 13) }
        /// - Returns: the multiple of 2^130 that was cut off. Each counts as 5 modulo 2^130 - 5.
        func carry(_ digits: inout [Int], adding start: Int) -> Int {
            var rest: Int = start
            for index in digits.indices {
                (rest, digits[index]) = (rest + digits[index]).quotientAndRemainder(dividingBy: 1024)
            }
            return rest
        }
        let clamp: [UInt8] = [255, 255, 255, 15] + [[UInt8]](repeating: [252, 255, 255, 15], count: 3).joined()
        let factor: [Int] = number(zip(key, clamp).map(&))
        var sum: [Int] = number([])
        for start in stride(from: 0, to: message.count, by: 16) {
            let term: [Int] = zip(sum, number(message[start...].prefix(16) + [1])).map(+)
            sum = number([])
            for i in 0..<13 { for j in 0..<13 { sum[(i + j) % 13] += term[i] * factor[j] * (i + j < 13 ? 1 : 5) } }
            var rest: Int = 0
            repeat { rest = carry(&sum, adding: 5 * rest) } while rest > 0
        }
        var reduced: [Int] = sum
        if carry(&reduced, adding: 5) > 0 { sum = reduced }
        sum = zip(sum, number(key[16...])).map(+)
        _ = carry(&sum, adding: 0)
        return regroup(sum, from: 10, to: 8, count: 16).map(UInt8.init)
    }
}
