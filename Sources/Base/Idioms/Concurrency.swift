// SPDX-License-Identifier: Apache-2.0

extension Collection where Self: Sendable, Element: Sendable {
    /// Transforms the elements in child tasks, at most `atOnce` at a time. The results are in the elements' order.
    public func concurrentMap<Value: Sendable>(
        atOnce: Int = .max, _ transform: @escaping @Sendable (Element) async -> Value
    ) async -> [Value] {
        await withTaskGroup(of: (Int, Value).self) { group in
            var done: [(Int, Value)] = []
            for (index, element) in enumerated() {
                if index >= atOnce, let next = await group.next() { done.append(next) }
                group.addTask { (index, await transform(element)) }
            }
            for await next in group { done.append(next) }
            return done.sorted { $0.0 < $1.0 }.map { $0.1 }
        }
    }
}
