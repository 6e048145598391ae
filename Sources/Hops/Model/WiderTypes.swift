// SPDX-License-Identifier: Apache-2.0
extension FeatureType {
    public static let keepsTextHint: String =
        "choose a larger integer or a decimal with the same places, or create another version"

    /// Whether another type holds every value of this one exactly.
    public func fits(in wider: FeatureType) -> Bool {
        switch (self, wider) {
        case (.float, .double), (.tinyint, .float), (.smallint, .float): return true
        case (.tinyint, .double), (.smallint, .double), (.int, .double): return true
        case (.array(let element), .array(let other)): return element.fits(in: other)
        case (.structure(let fields), .structure(let others)):
            return fields.elementsEqual(others) { $0.name == $1.name && $0.type.fits(in: $1.type) }
        default:
            guard let own = digits, let other = wider.digits, isInteger || !wider.isInteger else {
                return self == wider
            }
            return own.whole <= other.whole && own.fraction <= other.fraction
        }
    }

    /// Whether values are written the same in a wider type. Online keys, random splits and categories depend on that.
    public func keepsText(as wider: FeatureType) -> Bool {
        guard let own = digits, let other = wider.digits else { return self == wider }
        return isInteger == wider.isInteger && own.fraction == other.fraction
    }

    /// The most digits that an exact number has before and after its point.
    private var digits: (whole: Int, fraction: Int)? {
        switch self {
        case .tinyint: (3, 0)
        case .smallint: (5, 0)
        case .int: (10, 0)
        case .bigint: (19, 0)
        case .decimal(let precision, let scale): (precision - scale, scale)
        default: nil
        }
    }
}
