// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// Whether a container made from `old` becomes one of this by other content in its files, and the signal that says so.
    ///
    /// Not where a variable differs, nor a file that may be run: programs are not changed below their processes. Nor where nothing
    /// differs, as after a restart.
    public func isReload(of old: ServiceSpec) -> Bool {
        func bare(_ spec: ServiceSpec) -> ServiceSpec {
            var spec = spec
            for kind in FileKind.allCases {
                for (place, file) in spec[kind].enumerated() where file.target != nil && !file.isExecutable {
                    // Only a start writes it into its volume.
                    if file.copied == true { continue }
                    spec[kind][place].version = nil
                }
            }
            return spec
        }
        guard reloadSignal != nil else { return false }
        let (wanted, present) = (taskFields, old.taskFields)
        return wanted != present && bare(wanted) == bare(present)
    }
}

extension Validation {
    /// By its normalised name.
    static func reloadSignal(_ text: String?, _ field: String, _ faults: inout SpecFaults) -> String? {
        guard let text else { return nil }
        guard let signal = SignalName.normalised(text), signal != "SIGKILL", signal != "SIGSTOP" else {
            faults.add(
                field, "\(shown(text)) is not a signal that a program can handle",
                hint: "use the signal that makes the program reload its files, such as SIGHUP or SIGUSR1")
            return text
        }
        return signal
    }
}
