// SPDX-License-Identifier: Apache-2.0
internal import CUnpack

/// Bytes made fewer for their way to another node. What programs print becomes about a tenth.
public enum PackedBytes {
    public static func pack(_ bytes: [UInt8]) -> [UInt8] {
        let room = hm_pack_room(bytes.count)
        return [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
            count = hm_pack(bytes, bytes.count, buffer.baseAddress, room)
        }
    }

    /// - Parameter count: of the bytes that were packed.
    /// - Returns: nil for what is damaged or of another length.
    public static func unpack(_ packed: [UInt8], count wanted: Int) -> [UInt8]? {
        let bytes = [UInt8](unsafeUninitializedCapacity: max(1, wanted)) { buffer, count in
            count = hm_unpack_memory(packed, packed.count, buffer.baseAddress, wanted)
        }
        return bytes.count == wanted ? bytes : nil
    }
}
