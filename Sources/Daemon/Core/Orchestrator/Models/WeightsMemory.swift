// SPDX-License-Identifier: Apache-2.0
public import Model

/// What a model takes of the memory of GPUs, judged by the sizes of its files. Pure.
public enum WeightsMemory {
    /// Weights are loaded as they are in the files. What comes on top grows with the context and with requests at a time: this is for
    /// little of both.
    private static let extraPercent: Int64 = 20

    /// - Returns: nil when none of the files has weights, as far as their names say.
    public static func estimate(_ files: [WeightsFile]) -> Int64? {
        for format in WeightsFile.endings {
            // Trainers leave other things in such files, too: `training_args.bin`.
            let found = files.filter { file in
                file.path.hasSuffix(format) && (format != ".bin" || file.path.contains("model"))
            }
            if found.isEmpty { continue }
            let bytes = format == ".gguf" ? largest(found) : all(found)
            return bytes / 100 * (100 + extraPercent)
        }
        return nil
    }

    private static func all(_ files: [WeightsFile]) -> Int64 {
        // One file with what the others have in parts.
        let parts = files.filter { !$0.path.contains("consolidated") }
        return (parts.isEmpty ? files : parts).reduce(0) { $0 + $1.sizeBytes }
    }

    /// Each is a whole model of another precision.
    private static func largest(_ files: [WeightsFile]) -> Int64 {
        var sizes: [Substring: Int64] = [:]
        for file in files { sizes[WeightsFile.shardGroup(of: file.path), default: 0] += file.sizeBytes }
        return sizes.values.max() ?? 0
    }
}
