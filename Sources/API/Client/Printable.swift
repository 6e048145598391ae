// SPDX-License-Identifier: Apache-2.0

extension String {
    /// As one safe line: line ends and tabs become spaces, other control characters `?`.
    ///
    /// Text of containers and registries must not move the cursor or set colours.
    package var printable: String {
        guard unicodeScalars.contains(where: { $0.value < 32 || (127...159).contains($0.value) }) else { return self }
        var clean = String.UnicodeScalarView()
        var isAfterReturn = false
        for scalar in unicodeScalars {
            switch scalar.value {
            case 10 where isAfterReturn: break
            case 9, 10, 13: clean.append(" ")
            case ..<32, 127...159: clean.append("?")
            default: clean.append(scalar)
            }
            isAfterReturn = scalar.value == 13
        }
        return String(clean)
    }
}
