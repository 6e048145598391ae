// SPDX-License-Identifier: Apache-2.0

/// The keys that lead to a value, while a file is walked through. Spelled out only when there is something to say.
struct Trail: Sendable, CustomStringConvertible {
    enum Step: Sendable {
        case key(String)
        case index(Int)
    }

    private(set) var steps: [Step] = []

    @inline(never) init(_ keys: String...) { steps = keys.map(Step.key) }

    @inline(never) mutating func enter(_ key: String) { steps.append(.key(key)) }
    @inline(never) mutating func enter(_ index: Int) { steps.append(.index(index)) }
    mutating func leave() { steps.removeLast() }

    @inline(never) func then(_ key: String) -> Trail {
        var trail = self
        trail.enter(key)
        return trail
    }

    @inline(never) func then(_ index: Int) -> Trail {
        var trail = self
        trail.enter(index)
        return trail
    }

    /// The service that this is in. Its name may hold dots, so the text does not tell.
    var service: String? {
        guard steps.count > 1, case .key("services") = steps[0], case .key(let name) = steps[1] else { return nil }
        return name
    }

    var last: String {
        for case .key(let name) in steps.reversed() { return name }
        return ""
    }

    var description: String {
        var text = ""
        for step in steps {
            switch step {
            case .key(let name): text += text.isEmpty ? name : ".\(name)"
            case .index(let index): text += "[\(index)]"
            }
        }
        return text
    }
}
