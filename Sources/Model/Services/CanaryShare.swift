// SPDX-License-Identifier: Apache-2.0

/// How many replicas of a service get a new release before people decide about the rest: `10%` or `2`.
public enum CanaryShare: Hashable, Codable, Sendable, CustomStringConvertible {
    /// 1...99
    case percent(Int)
    /// 1 and more.
    case replicas(Int)

    /// - Throws: `badRequest` for what is no share, nobody or all.
    public init(_ text: String) throws(Problem) {
        let isPercent = text.hasSuffix("%")
        guard text.utf8.count <= 10, let number = Int(isPercent ? text.dropLast() : text[...]), number >= 0 else {
            throw Problem(
                .badRequest, "invalid canary \(Validation.shown(text)): expected a percentage or a number of replicas",
                hint: "use a value such as 10% or 2")
        }
        if number == 0 {
            throw Problem(
                .badRequest, "a canary of \(text) includes no replicas",
                hint: "specify at least 1 replica or 1%")
        }
        if isPercent, number >= 100 {
            throw Problem(
                .badRequest, "a canary of \(text) includes all replicas",
                hint: "omit the canary, or specify less than 100%"
            )
        }
        self = isPercent ? .percent(number) : .replicas(number)
    }

    public var description: String {
        switch self {
        case .percent(let share): "\(share)%"
        case .replicas(let count): "\(count)"
        }
    }

    /// Rounded up, and never all of them: an app that was scaled down to one replica is back at the release before.
    public func count(of replicas: Int) -> Int {
        let wanted =
            switch self {
            case .percent(let share): (replicas * share + 99) / 100
            case .replicas(let count): count
            }
        return max(0, min(wanted, replicas - 1))
    }
}
