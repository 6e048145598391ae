// SPDX-License-Identifier: Apache-2.0

/// The name of an old copy: the data that a node kept of a volume that it no longer hosts, as in `pgdata-old-2612270948`.
///
/// The name alone marks the directory, so a node finds its old copies again after it has left its cluster.
public enum OldCopyName {
    private static let marker = "-old-"
    /// Year, month, day, hour and minute, two digits each.
    private static let digits = 10
    /// With the marker and the digits this fills the 40 characters of a volume name.
    private static let originLengthMax = 25

    /// The first free name from `time` on.
    public static func make(
        for volume: String, at time: Timestamp, isTaken: (String) throws -> Bool
    ) rethrows -> String {
        var time = time
        while true {
            let stamp = time.description.filter(\.isNumber).dropFirst(2).prefix(digits)
            let name = "\(volume.prefix(originLengthMax))\(marker)\(stamp)"
            if try !isTaken(name) { return name }
            time = time + 60_000
        }
    }

    /// The name of the original volume, cut to 25 characters. Nil if `name` is not the name of an old copy.
    public static func origin(of name: String) -> String? {
        let start = name.dropLast(digits)
        guard start.count > marker.count, start.hasSuffix(marker), name.suffix(digits).allSatisfy(\.isNumber) else {
            return nil
        }
        return String(start.dropLast(marker.count))
    }
}
