// SPDX-License-Identifier: Apache-2.0
public import Model

extension ServiceSpec {
    /// How well this service stands for its app where only one image is shown. The service with the app's name comes
    /// first, then one that takes requests, then one without data.
    fileprivate func prominence(in app: String) -> Int {
        let hasData: Bool = mounts.contains { if case .volume = $0.source { true } else { false } }
        let marks: [Bool] = [name == app, routes?.isEmpty == false, operatorName == nil, !ports.isEmpty, !hasData]
        return marks.reduce(0) { $0 * 2 + ($1 ? 1 : 0) }
    }
}

extension [ServiceSpec] {
    /// The image that lists show for an app. The released JSON field `image` keeps its own rule.
    public func mainImage(ofApp name: String) -> String? {
        self.max { $0.prominence(in: name) < $1.prominence(in: name) }?.image
    }
}
