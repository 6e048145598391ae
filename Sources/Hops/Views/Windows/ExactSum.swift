// SPDX-License-Identifier: Apache-2.0
/// A double, or the SQL for one. A formula over it is written once, and rounds the same in Swift, DuckDB and Spark.
protocol Arithmetic {
    init(_ value: Double)
    static func + (left: Self, right: Self) -> Self
    static func - (left: Self, right: Self) -> Self
    static func * (left: Self, right: Self) -> Self
}

extension Double: Arithmetic {}

struct SQLNumber: Arithmetic {
    let sql: String

    init(_ sql: String) { self.sql = sql }
    init(_ value: Double) { sql = "CAST('\(value)' AS DOUBLE)" }

    static func + (left: Self, right: Self) -> Self { Self("(\(left.sql) + \(right.sql))") }
    static func - (left: Self, right: Self) -> Self { Self("(\(left.sql) - \(right.sql))") }
    static func * (left: Self, right: Self) -> Self { Self("(\(left.sql) * \(right.sql))") }
}

/// A sum of doubles depends on the order of the additions, which differs between engines. Each number is therefore
/// cut into parts of 32 bits. The sum of each part is exact in any order, for up to 2^21 numbers between 2^-28 and
/// 2^48. Beyond that, it rounds as any sum does.
struct ExactSum {
    static let integers: ExactSum = ExactSum(units: [0x1p32, 1])
    static let fractions: ExactSum = ExactSum(units: [0x1p16, 0x1p-16, 0x1p-48, 0x1p-80])
    static let squaredIntegers: ExactSum = ExactSum(units: [0x1p64, 0x1p32, 1])
    static let squaredFractions: ExactSum = ExactSum(
        units: [0x1p64, 0x1p32, 1, 0x1p-32, 0x1p-64, 0x1p-96, 0x1p-128, 0x1p-160])

    /// Each part is a multiple of its unit. The last part also has whatever is smaller.
    let units: [Double]

    /// From this size on, a double is a multiple of the unit. Infinity has no remainder either.
    static func wholeFrom(_ unit: Double) -> Double { unit * 0x1p53 }

    /// The sum of each part.
    func sums(of numbers: [Double]) -> [Double] {
        var sums = [Double](repeating: 0, count: units.count)
        for number in numbers {
            var rest = number
            for (index, unit) in units.dropLast().enumerated() {
                let remainder = abs(rest) < Self.wholeFrom(unit) ? rest - (rest / unit).rounded(.towardZero) * unit : 0
                sums[index] += rest - remainder
                rest = remainder
            }
            sums[units.count - 1] += rest
        }
        return sums
    }

    static func total<Number: Arithmetic>(_ sums: [Number]) -> Number { sums.reversed().reduce(Number(0), +) }
}

/// The sample variance as a fraction. The count times the sum of squares and the squared sum are nearly equal if the
/// numbers are large and close together, so both are computed with twice the digits of a double.
struct Spread<Number: Arithmetic> {
    let numerator: Number
    let denominator: Number
    /// A numerator up to this size is a rounding error, so equal numbers have the deviation 0.
    let noise: Number

    /// - Parameters:
    ///   - sums: the parts of the sum of the numbers.
    ///   - squares: the parts of the sum of their squares.
    init(count: Number, sums: [Number], squares: [Number]) {
        let (sum, sumRest) = Self.totalAndRest(sums)
        let (square, squareRest) = Self.totalAndRest(squares)
        let rounded: Number = count * square - sum * sum
        let errors: Number = Self.productError(count, square) - Self.productError(sum, sum)
        let rests: Number = count * squareRest - (sum + sum) * sumRest
        numerator = rounded + errors + rests
        denominator = count * (count - Number(1))
        noise = count * square * Number(0x1p-100)
    }

    /// Two numbers whose sum is exactly the square.
    static func square(_ number: Number) -> [Number] { [number * number, productError(number, number)] }

    private static func totalAndRest(_ parts: [Number]) -> (Number, Number) {
        let total = ExactSum.total(parts)
        return (total, parts.reduce(Number(0) - total, +))
    }

    /// The rounding error of a product. Source: Dekker, 1971.
    private static func productError(_ left: Number, _ right: Number) -> Number {
        let (leftHigh, leftLow) = halves(left)
        let (rightHigh, rightLow) = halves(right)
        var error: Number = leftHigh * rightHigh - left * right
        error = error + leftHigh * rightLow
        error = error + leftLow * rightHigh
        return error + leftLow * rightLow
    }

    /// Two numbers of 26 bits each.
    private static func halves(_ number: Number) -> (Number, Number) {
        let scaled: Number = number * Number(134_217_729)
        let high: Number = scaled - (scaled - number)
        return (high, number - high)
    }
}
