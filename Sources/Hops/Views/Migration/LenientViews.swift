// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

extension FeatureView {
    /// Fails for a difference between training and online values, unless an earlier release accepted the view.
    public func report(_ fault: HopsError, in context: StoreContext) throws {
        guard isStrict != true else { throw fault }
        context.warn("\(fault.message); \(fault.hint ?? "")")
    }
}
