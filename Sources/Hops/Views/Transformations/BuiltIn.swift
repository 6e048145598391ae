// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// The built-in functions. Each one turns its parameters and the statistics of its feature into a `Formula`.
enum BuiltIn: String, CaseIterable {
    case minMaxScaler = "min_max_scaler", standardScaler = "standard_scaler", robustScaler = "robust_scaler"
    case labelEncoder = "label_encoder", oneHotEncoder = "one_hot_encoder", logTransform = "log_transform"
    case equalWidthBinner = "equal_width_binner", equalFrequencyBinner = "equal_frequency_binner"
    case quantileBinner = "quantile_binner", quantileTransformer = "quantile_transformer"
    case rankNormalizer = "rank_normalizer", winsorize, topK = "top_k_categorical_binner"
    case imputeMean = "impute_mean", imputeMedian = "impute_median", imputeMode = "impute_mode"
    case imputeConstant = "impute_constant", imputeCategory = "impute_category"

    var function: TransformationFunction {
        TransformationFunction(
            name: rawValue, description: summary, mode: .builtIn, inputs: ["feature"],
            outputTypes: [outputType(for: .string)], dropped: ["feature"], statistics: needs.isEmpty ? [] : ["feature"],
            hasContext: !parameterNames.isEmpty)
    }

    var needs: StatisticsNeeds {
        switch self {
        case .logTransform, .imputeConstant, .imputeCategory: []
        case .minMaxScaler, .equalWidthBinner: [.range]
        case .standardScaler: [.range, .mean, .deviation]
        case .imputeMean: [.range, .mean]
        case .labelEncoder, .oneHotEncoder: [.categories]
        case .topK, .imputeMode: [.commonest]
        default: [.percentiles]
        }
    }

    var parameterNames: [String] {
        switch self {
        case .equalWidthBinner: ["n_bins"]
        case .winsorize: ["p_low", "p_high"]
        case .topK: ["top_n", "other_label"]
        case .imputeConstant, .imputeCategory: ["value"]
        default: []
        }
    }

    func outputType(for input: FeatureType) -> FeatureType {
        switch self {
        case .labelEncoder, .equalWidthBinner, .equalFrequencyBinner, .quantileBinner: .bigint
        case .oneHotEncoder: .boolean
        case .topK, .imputeCategory: .string
        case .imputeMode: input
        default: .double
        }
    }

    func accepts(_ type: FeatureType) -> Bool {
        switch self {
        case .labelEncoder, .oneHotEncoder, .imputeMode: type.isCategory
        // Only these types have the same text in SQL and in the online store.
        case .topK, .imputeCategory: type.isInteger || [.string, .boolean, .date].contains(type)
        default: type.isMeasurable
        }
    }

    /// Without statistics, as for a feature that is null in all training rows, a scaler changes nothing.
    /// - Throws: if a parameter is invalid.
    func formula(_ parameters: Parameters, _ statistics: ColumnStatistics) throws(HopsError) -> Formula {
        let (low, high) = (statistics.min ?? 0, statistics.max ?? 0)
        let percentiles = statistics.percentiles?.count == 101 ? statistics.percentiles : nil
        let quartiles = percentiles.map { [$0[25], $0[50], $0[75]] }
        switch self {
        case .minMaxScaler: return .curve(.scaling(from: low, by: high - low))
        case .standardScaler: return .curve(.scaling(from: statistics.mean ?? 0, by: statistics.deviation ?? 0))
        case .robustScaler: return .curve(quartiles.map { .scaling(from: $0[1], by: $0[2] - $0[0]) } ?? .identity)
        case .logTransform: return .logarithm
        case .equalWidthBinner:
            let count = try parameters.integer("n_bins", in: 2...1000) ?? 10
            let width = (high - low) / Double(count)
            return .curve(.bins(low < high ? (1..<count).map { Double($0) * width + low } : []))
        case .equalFrequencyBinner, .quantileBinner: return .curve(.bins(quartiles ?? []))
        case .quantileTransformer: return .curve(percentiles.map(Curve.quantiles) ?? .identity)
        case .rankNormalizer: return .curve(percentiles.map(Curve.ranks) ?? .identity)
        case .winsorize:
            let lower = try parameters.integer("p_low", in: 0...100) ?? 1
            let upper = try parameters.integer("p_high", in: 0...100) ?? 99
            guard lower < upper else { throw HopsError(.invalid, "`p_low` must be less than `p_high`") }
            return .curve(percentiles.map { .clipping($0[lower], $0[upper]) } ?? .identity)
        case .imputeMean: return .curve(.filling(statistics.mean))
        case .imputeMedian: return .curve(.filling(quartiles?[1]))
        case .imputeConstant: return .curve(.filling(try parameters.number("value") ?? 0))
        case .labelEncoder: return .index(statistics.categories ?? [])
        case .oneHotEncoder: return .oneHot(statistics.categories ?? [])
        case .topK:
            let count = try parameters.integer("top_n", in: 1...ColumnStatistics.commonestMax) ?? 10
            return .keep(Array((statistics.commonest ?? []).prefix(count)), parameters.text("other_label") ?? "Other")
        case .imputeMode: return .fill(statistics.commonest?.first)
        case .imputeCategory: return .fillText(parameters.text("value") ?? "__MISSING__")
        }
    }

    private var summary: String {
        switch self {
        case .minMaxScaler: "Scales the range of the training data to 0 to 1."
        case .standardScaler: "Subtracts the mean and divides by the standard deviation."
        case .robustScaler: "Subtracts the median and divides by the interquartile range."
        case .labelEncoder: "Numbers the sorted categories from 0. An unknown category is -1."
        case .oneHotEncoder: "Gives one boolean for each sorted category."
        case .logTransform: "Takes the natural logarithm of positive values."
        case .equalWidthBinner: "Numbers bins of equal width. Parameter: n_bins (10)."
        case .equalFrequencyBinner, .quantileBinner: "Numbers the quartiles from 0 to 3."
        case .quantileTransformer: "Maps values to 0 to 1, linearly between percentiles."
        case .rankNormalizer: "Gives the share of the percentiles that are not greater than the value."
        case .winsorize: "Clips values to two percentiles. Parameters: p_low (1), p_high (99)."
        case .topK: "Keeps the most frequent categories. Parameters: top_n (10), other_label (Other)."
        case .imputeMean: "Replaces null with the mean."
        case .imputeMedian: "Replaces null with the median."
        case .imputeMode: "Replaces null with the most frequent value."
        case .imputeConstant: "Replaces null with a number. Parameter: value (0)."
        case .imputeCategory: "Replaces null with a text. Parameter: value (__MISSING__)."
        }
    }
}
