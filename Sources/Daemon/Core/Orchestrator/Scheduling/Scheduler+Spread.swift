// SPDX-License-Identifier: Apache-2.0
internal import Store

// Groups nodes by their labels, so that the tasks of a service spread evenly over the groups.
extension Scheduler {
    /// Nodes with the same values of some labels, among which tasks are spread.
    struct Level: Sendable {
        /// The group of each node, counted from 0.
        var groups: [Int]
        var count: Int
    }

    /// One level for the first label, one for the first two, and so on: a group lies within one of the level before.
    mutating func groups(of labels: [String]) -> [Level] {
        if let known = levels[labels] { return known }
        var made: [Level] = []
        var before = Array(repeating: 0, count: nodes.count)
        for label in labels {
            struct Member: Hashable {
                var group: Int
                /// Nodes without the label are alike.
                var value: String?
            }
            var numbers: [Member: Int] = [:]
            let groups = nodes.indices.map { position in
                let member = Member(group: before[position], value: nodes[position].labels[label])
                let number = numbers[member] ?? numbers.count
                numbers[member] = number
                return number
            }
            made.append(Level(groups: groups, count: numbers.count))
            before = groups
        }
        levels[labels] = made
        return made
    }

    /// How many tasks of a service each group of nodes has.
    struct Crowd {
        let levels: [Level]
        private(set) var counts: [[Int]]

        init(_ levels: [Level], _ running: [Int: Int]) {
            self.levels = levels
            counts = levels.map { Array(repeating: 0, count: $0.count) }
            for (position, count) in running { add(position, count) }
        }

        mutating func add(_ position: Int, _ count: Int = 1) {
            for level in levels.indices { counts[level][levels[level].groups[position]] += count }
        }

        /// Less than 0 where `one` is in a group with fewer, at the first level that tells them apart.
        func difference(_ one: Int, _ other: Int) -> Int {
            for level in levels.indices {
                let groups = levels[level].groups
                let difference = counts[level][groups[one]] - counts[level][groups[other]]
                if difference != 0 { return difference }
            }
            return 0
        }
    }
}
