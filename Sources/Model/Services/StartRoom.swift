// SPDX-License-Identifier: Apache-2.0

// The rules for how much a program may be started with. Linux starts none with more, which would be seen on the node only.

extension Validation {
    /// Of one argument, or one variable with its name: the kernel's MAX_ARG_STRLEN, of which the zero at the end is a part.
    static let startWordBytesMax = (128 << 10) - 1
    /// Where no limit of the stack is set: containers have that of the node's services.
    private static let usualStackBytes: Int64 = 8 << 20

    /// Each variable, and with the command all of them.
    static func checkStartRoom(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        var bytes: Int64 = 0
        func count(_ length: Int) {
            // The zero at its end, and the pointer to it.
            bytes += Int64(length) + 9
        }
        for (name, value) in spec.environment.sorted(by: { $0.key < $1.key }) {
            let length = name.utf8.count + 1 + value.utf8.count
            count(length)
            guard length > startWordBytesMax else { continue }
            faults.add(
                field,
                "\(shown(name)) has \(length) bytes including its name, more than the Linux limit of "
                    + "\(startWordBytesMax)",
                hint: "pass the value as a file: run `hivemind config set`, then use --config NAME:/path")
        }
        for word in (spec.entrypoint ?? []) + (spec.command ?? []) { count(word.utf8.count) }
        let most = startBytesMax(stack: spec.options?.ulimits?["stack"])
        guard bytes > most else { return }
        faults.add(
            field,
            "the environment variables and the command total \(bytes) bytes, more than the Linux limit of "
                + "\(most)",
            hint: "pass the longest values as files: run `hivemind config set`, then use --config NAME:/path")
    }

    /// A quarter of the stack, but 128 KiB at least and 6 MiB at most.
    private static func startBytesMax(stack: ResourceLimit?) -> Int64 {
        let stack = stack.map { $0.soft < 0 ? Int64.max : $0.soft } ?? usualStackBytes
        return min(max(stack / 4, 128 << 10), 6 << 20)
    }
}
