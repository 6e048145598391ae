// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FeatureAPI
internal import Model

/// The user's choices that are not secret. The labels of the app's services keep them for the next deploy.
struct TemplateChoices: Sendable {
    private static let domainLabel: String = "\(TemplateInstance.label).domain"
    private static let startPeriodLabel: String = "\(TemplateInstance.label).start-period"
    private static let variableLabel: String = "\(TemplateInstance.label).variable."
    private static let labelBytesMax: Int = 4_096

    var variables: [String: String] = [:]
    var domain: String?
    var startPeriodSeconds: Int?

    init() {}

    init(storedIn services: [ServiceSpec]) {
        let labels: [String: String] = services.reduce(into: [:]) { $0.merge($1.labels) { $1 } }
        domain = labels[Self.domainLabel]
        startPeriodSeconds = labels[Self.startPeriodLabel].flatMap { Int($0) }
        for (key, start) in labels where key.hasBytePrefix(Self.variableLabel) {
            let name: String = String(key.dropFirst(Self.variableLabel.count))
            guard !name.containsBytes(".") else { continue }
            var (value, number): (String, Int) = (start, 1)
            while let part: String = labels["\(key).\(number)"] {
                value += part
                number += 1
            }
            variables[name] = value
        }
    }

    /// A long value continues in the labels `NAME.1`, `NAME.2` and so on.
    var labels: [String: String] {
        var labels: [String: String] = [:]
        labels[Self.domainLabel] = domain
        labels[Self.startPeriodLabel] = startPeriodSeconds.map { "\($0)" }
        for (name, value) in variables {
            for (number, part) in Self.parts(of: value).enumerated() {
                labels[Self.variableLabel + name + (number == 0 ? "" : ".\(number)")] = part
            }
        }
        return labels
    }

    private static func parts(of value: String) -> [String] {
        var (parts, last): ([String], String) = ([], "")
        for scalar in value.unicodeScalars {
            if last.utf8.count + UTF8.width(scalar) > labelBytesMax {
                parts.append(last)
                last = ""
            }
            last.unicodeScalars.append(scalar)
        }
        return parts + [last]
    }
}
