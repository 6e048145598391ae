// SPDX-License-Identifier: Apache-2.0

/// Services that wait for each other, so that none of them starts.
enum DependencyCycle {
    /// - Returns: the way round, the first service again at its end.
    /// - Complexity: O(services + dependencies).
    static func find(_ services: [Project.Service]) -> [String]? {
        let needs = Dictionary(uniqueKeysWithValues: services.map { ($0.name, $0.dependencies.map(\.service)) })
        var done = Set<String>()
        for service in services where !done.contains(service.name) {
            var path = [(name: service.name, next: 0)]
            var onPath = [service.name: 0]
            while let (name, next) = path.last {
                guard let dependencies = needs[name], next < dependencies.count else {
                    done.insert(name)
                    onPath[name] = nil
                    path.removeLast()
                    continue
                }
                path[path.count - 1].next += 1
                let dependency = dependencies[next]
                if let start = onPath[dependency] { return path[start...].map(\.name) + [dependency] }
                if !done.contains(dependency) {
                    onPath[dependency] = path.count
                    path.append((dependency, 0))
                }
            }
        }
        return nil
    }
}
