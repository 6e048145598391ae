// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// The architectures that can run the images of all its containers; nil if none of them is known to be limited.
    public var architectures: [String]? {
        otherContainers.reduce(imageArchitectures) { common, other in
            other.spec.imageArchitectures.map { own in common?.filter(own.contains) ?? own } ?? common
        }
    }

    /// Sets `imageArchitectures` of every container.
    public mutating func setArchitectures(_ architectures: (_ container: ServiceSpec) -> [String]?) {
        imageArchitectures = architectures(self)
        for (index, other) in otherContainers.enumerated() {
            pod?.containers?[index].spec.imageArchitectures = architectures(other.spec)
        }
    }
}
