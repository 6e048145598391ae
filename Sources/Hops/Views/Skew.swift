// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

extension JoinPlan {
    /// A join that names the event time finds an expired row in training data, whose rows have no time of their own.
    public var ttlFault: HopsError? { tables.lazy.compactMap(ttlFault).first }

    fileprivate func ttlFault(of group: FeatureGroup) -> HopsError? {
        guard group.onlineEnabled, group.ttlSeconds != nil,
            zip(steps, tables.dropFirst()).contains(where: { $0.match == .all && $1.id == group.id })
        else { return nil }
        return HopsError(
            .conflict,
            "the TTL of `\(group.name)` applies to online reads but not to training data, "
                + "because `\(tables[0].name)` has no event time",
            hint: "give `\(tables[0].name)` an event time, or use `\(group.name)` without a TTL")
    }
}

extension FeatureStore {
    /// Rejects a change to a group after which a view would have other values in training than online.
    public func requireSameValues(changing old: FeatureGroup, to new: FeatureGroup) throws {
        guard old.ttlSeconds != new.ttlSeconds || old.onlineEnabled != new.onlineEnabled else { return }
        for view in try list(FeatureView.self) where view.featureGroups.contains(new.reference) {
            guard var fault = try plan(of: view, withLabels: true).ttlFault(of: new) else { continue }
            fault.message = "cannot change `\(new.name)`: in feature view \(view.reference), \(fault.message)"
            throw fault
        }
    }
}
