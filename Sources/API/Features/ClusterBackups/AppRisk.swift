// SPDX-License-Identifier: Apache-2.0
package import Model

/// The greatest losses among the volumes, databases, directories and images of one app.
package struct AppRisk: Hashable, Codable, Sendable {
    package var namespace: String
    /// Empty for the data of the namespace that no app uses.
    package var name: String
    /// The subjects of its items.
    package var data: [String]
    /// The node whose loss costs most.
    package var node: String?
    package var ifNodeDies: DataRisk.Loss
    package var ifAllDie: DataRisk.Loss
    /// The subjects of the items with those losses.
    package var ifNodeDiesData: String
    package var ifAllDieData: String
    /// Nil if some of its data has no backup schedule, or if it has only images.
    package var worstSeconds: Int64?
    package var warning: String?
    package var hint: String
    /// The commands in `hint`.
    package var actions: [FixAction]?

    /// The greatest loss first. Hivemind's own images are left out.
    package static func all(_ items: [DataRisk]) -> [AppRisk] {
        var groups: [ObjectKey: [DataRisk]] = [:]
        for item in items where item.internal != true {
            let names: [String] = item.apps ?? []
            for name in names.isEmpty ? [""] : names {
                groups[ObjectKey(namespace: item.namespace, name: name), default: []].append(item)
            }
        }
        return groups.compactMap(AppRisk.init).sorted { first, second in
            if first.ifAllDie.rank.0 != second.ifAllDie.rank.0 { return first.ifAllDie.rank > second.ifAllDie.rank }
            let one = (first.ifNodeDies.rank.0, first.worstSeconds ?? .max, second.namespace, second.name)
            return one > (second.ifNodeDies.rank.0, second.worstSeconds ?? .max, first.namespace, first.name)
        }
    }

    package init?(_ key: ObjectKey, _ items: [DataRisk]) {
        // Of equal losses, that of data counts before that of an image, which can be built again.
        let stored: [DataRisk] = items.filter { $0.kind != .image }
        let ordered: [DataRisk] = stored + items.filter { $0.kind == .image }
        guard let one = ordered.max(by: { $0.ifNodeDies.rank < $1.ifNodeDies.rank }),
            let all = ordered.max(by: { $0.ifAllDie.rank < $1.ifAllDie.rank })
        else { return nil }
        (namespace, name, data) = (key.namespace, key.name, ordered.map(\.subject))
        (node, ifNodeDies, ifNodeDiesData) = (one.node, one.ifNodeDies, one.subject)
        (ifAllDie, ifAllDieData) = (all.ifAllDie, all.subject)
        let limits: [Int64] = stored.compactMap(\.worstSeconds)
        worstSeconds = limits.count == stored.count ? limits.max() : nil
        let warned: DataRisk? = ordered.first { $0.warning != nil }
        warning = warned.map { "\($0.subject): \($0.warning ?? "")" }
        let advising: DataRisk? = ([warned, all, one].compactMap(\.self) + ordered).first { !$0.hint.isEmpty }
        (hint, actions) = (advising?.hint ?? "", advising?.actions)
    }
}
