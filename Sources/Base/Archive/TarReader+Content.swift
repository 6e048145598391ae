// SPDX-License-Identifier: Apache-2.0
internal import Glibc

// Copies the bytes of a file and keeps its holes.
extension TarReader {
    mutating func take(_ header: TarHeader, into file: Int32, _ path: FilePath) throws(ArchiveError) {
        try pour(header.layout, from: input, into: file, path)
        _ = try exactly(TarBlock.padding(header.size))
    }

    /// Where there are only zeros, nothing is on the disk: a file with holes keeps them.
    mutating func pour(
        _ map: SparseMap, from input: @escaping Input, into file: Int32, _ path: FilePath
    ) throws(ArchiveError) {
        for extent in map.extents {
            for offset in stride(from: extent.lowerBound, to: extent.upperBound, by: Self.chunkBytes) {
                let count = Int(min(extent.upperBound - offset, Int64(Self.chunkBytes)))
                var done = 0
                while done < count {
                    let result = chunk.withUnsafeMutableBytes { all in
                        Result { () throws(ArchiveError) in
                            try input(UnsafeMutableRawBufferPointer(rebasing: all[done..<count]))
                        }
                    }
                    let got = try result.get()
                    guard got > 0 else { throw ArchiveError("the tar stream is truncated in file `\(path.text)`") }
                    done += got
                }
                try writeChunk(count, to: file, at: offset, path)
            }
        }
        guard ftruncate(file, off_t(map.length)) == 0 else { throw fault("write", path) }
    }

    /// Writes the first `count` bytes of `chunk`, except blocks of zeros.
    private func writeChunk(_ count: Int, to file: Int32, at offset: Int64, _ path: FilePath) throws(ArchiveError) {
        func isZero(_ start: Int) -> Bool {
            let length = min(Self.holeBytes, count - start)
            return chunk[start] == 0
                && chunk.withUnsafeBytes { all in
                    all.baseAddress.map { memcmp($0 + start, $0 + start + 1, length - 1) == 0 } ?? false
                }
        }
        var start = 0
        while start < count {
            var end = start
            while end < count, !isZero(end) { end = min(count, end + Self.holeBytes) }
            while start < end {
                let written = chunk.withUnsafeBytes {
                    pwrite(file, $0.baseAddress.map { $0 + start }, end - start, off_t(offset) + start)
                }
                if written < 0, errno == EINTR { continue }
                guard written >= 0 else { throw fault("write", path) }
                start += written
            }
            start += Self.holeBytes
        }
    }
}
