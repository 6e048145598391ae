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
    /// Exact up to 2^80, like the squares. A deviation needs every digit of the sums.
    static let largeFractions: ExactSum = ExactSum(units: [0x1p48] + fractions.units)
    static let squaredIntegers: ExactSum = ExactSum(units: [0x1p96, 0x1p64, 0x1p32, 1])
    static let squaredFractions: ExactSum = ExactSum(
        units: [0x1p128, 0x1p96, 0x1p64, 0x1p32, 1, 0x1p-32, 0x1p-64, 0x1p-96, 0x1p-128, 0x1p-160])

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
/// numbers are large and close together, so both are computed with three times the digits of a double.
struct Spread<Number: Arithmetic> {
    let numerator: Number
    let denominator: Number
    /// A numerator up to this size is a rounding error, so equal numbers have the deviation 0.
    let noise: Number

    /// - Parameters:
    ///   - sums: the parts of the sum of the numbers.
    ///   - squares: the parts of the sum of their squares.
    ///   - keep: gives a number a name, so that SQL does not repeat its expression.
    init(count: Number, sums: [Number], squares: [Number], keep: (Number) -> Number) {
        let sum = keep(ExactSum.total(sums))
        let sumRest = keep(sums.reduce(Number(0) - sum, +))
        let square = keep(ExactSum.total(squares))
        let (squareRest, squareTail) = Self.totalAndError([Number(0) - square] + squares, keep)
        let factor = keep(Number(-2) * sum)
        let leading: Number = count * square - sum * sum
        let corrections: [Number] = [
            Self.productError(count, square), Number(0) - Self.productError(sum, sum), count * squareRest,
            factor * sumRest,
        ]
        let (total, error) = Self.totalAndError(([leading] + corrections).map(keep), keep)
        let productErrors: Number = Self.productError(count, squareRest) + Self.productError(factor, sumRest)
        let tails: Number = count * squareTail - sumRest * sumRest
        numerator = total + (error + productErrors + tails)
        denominator = count * (count - Number(1))
        noise = count * square * Number(0x1p-140)
    }

    /// Two numbers whose sum is exactly the square.
    static func square(_ number: Number) -> [Number] { [number * number, productError(number, number)] }

    /// A sum and its rounding error. Source: Knuth's two-sum, for each addition.
    private static func totalAndError(_ numbers: [Number], _ keep: (Number) -> Number) -> (Number, Number) {
        var total = numbers[0]
        var error = Number(0)
        for number in numbers.dropFirst() {
            let next: Number = total + number
            let added: Number = next - total
            let lost: Number = (total - (next - added)) + (number - added)
            error = error + lost
            total = keep(next)
        }
        return (total, error)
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
