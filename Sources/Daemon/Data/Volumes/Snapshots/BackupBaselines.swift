// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Synchronization

/// Remembers which files of a volume restic will not read again, so that the next snapshot need not open them.
///
/// A wrong baseline is safe: restic then reads an unguarded file, and the backup fails if the app has changed it.
enum BackupBaselines {
    private static let countMax: Int = 10_000
    /// The `TreeSnapshot.Pass.settledBefore` of the last backup of a volume to a repository.
    private static let times: Mutex<[String: Int]> = Mutex([:])

    static func has(_ key: ObjectKey, in repository: ResticRepository) -> Bool {
        times.withLock { $0[name(key, repository)] != nil }
    }

    /// Forgets the baseline, so that the attempt after a failed backup guards all files.
    static func take(_ key: ObjectKey, in repository: ResticRepository) -> Int {
        times.withLock { $0.removeValue(forKey: name(key, repository)) } ?? 0
    }

    static func keep(_ source: VolumeSource, in repository: ResticRepository) {
        times.withLock { times in
            if times.count >= countMax { times = [:] }
            times[name(source.key, repository)] = source.snapshot?.contents.settledBefore
        }
    }

    private static func name(_ key: ObjectKey, _ repository: ResticRepository) -> String {
        "\(key) \(repository.place)"
    }
}
