// SPDX-License-Identifier: Apache-2.0
package import Model

/// `PUT /v1/apps/{name}/autosize`. A resource is sized automatically if it has at least one bound.
package struct AutosizeRule: Hashable, Codable, Sendable {
    package static let defaultWindowSeconds: Int64 = 86_400
    /// Nodes keep metrics for 30 days.
    package static let windowRange: ClosedRange<Int64> = 60...(30 * 86_400)

    /// Nil for the only service, or the one with the app's name.
    package var service: String?
    package var minCpuMillis: Int64?
    package var maxCpuMillis: Int64?
    package var minMemoryBytes: Int64?
    package var maxMemoryBytes: Int64?
    /// How far back metrics count; nil for a day.
    package var windowSeconds: Int64?

    package init(service: String? = nil) { self.service = service }

    package var window: Int64 { windowSeconds ?? Self.defaultWindowSeconds }
    package var resources: [SizedResource] {
        SizedResource.allCases.filter { self[min: $0] != nil || self[max: $0] != nil }
    }

    package subscript(min resource: SizedResource) -> Int64? {
        get { resource == .cpu ? minCpuMillis : minMemoryBytes }
        set { if resource == .cpu { minCpuMillis = newValue } else { minMemoryBytes = newValue } }
    }

    package subscript(max resource: SizedResource) -> Int64? {
        get { resource == .cpu ? maxCpuMillis : maxMemoryBytes }
        set { if resource == .cpu { maxCpuMillis = newValue } else { maxMemoryBytes = newValue } }
    }

    /// `CPU 0.1 cores to 2 cores, memory up to 512 MiB`
    package var summary: String {
        resources.map { (resource: SizedResource) -> String in
            let least: String? = self[min: resource].map(resource.text)
            guard let most = self[max: resource].map(resource.text) else {
                return "\(resource.title) from \(least ?? "")"
            }
            return "\(resource.title) \(least ?? "up") to \(most)"
        }.joined(separator: ", ")
    }

    package func validate() throws(Problem) {
        guard !resources.isEmpty else {
            throw Problem(
                .invalidSpec, "vertical autoscaling needs at least one bound for CPU or memory",
                hint: "set a maximum, such as --max-memory 1g or --max-cpu 2")
        }
        for resource in resources {
            let range: ClosedRange<Int64> = resource.validRange
            for (name, bound) in [("minimum", self[min: resource]), ("maximum", self[max: resource])] {
                guard let bound, !range.contains(bound) else { continue }
                throw Problem(
                    .invalidSpec,
                    "the \(resource.title) \(name) must be between \(resource.text(range.lowerBound)) and "
                        + resource.text(range.upperBound),
                    hint: "use a value such as \(resource == .cpu ? "0.5" : "256m")"
                ).at(resource.field(name == "minimum" ? "min" : "max"))
            }
            if let least = self[min: resource], let most = self[max: resource], least > most {
                throw Problem(
                    .invalidSpec,
                    "the \(resource.title) minimum of \(resource.text(least)) is above the maximum of "
                        + resource.text(most), hint: "lower the minimum or raise the maximum"
                ).at(resource.field("min"))
            }
        }
        try Problem.at("window_seconds", Self.validate(window: window))
    }

    package static func validate(window seconds: Int64) throws(Problem) {
        guard windowRange.contains(seconds) else {
            throw Problem(
                .invalidSpec, "the window must be between 1 minute and 30 days", hint: "use a window such as 1h or 7d")
        }
    }
}
