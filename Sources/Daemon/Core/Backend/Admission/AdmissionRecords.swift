// SPDX-License-Identifier: Apache-2.0
package import Admission
package import Model
package import Store

extension AdmissionPolicy {
    static let records: RecordType<String, AdmissionPolicy> = RecordType(
        "admission_policy", coding: .snakeCase, limits: RecordLimits(perNamespace: countMax))
}

extension AdmissionCheck.License {
    /// By `HUB/MODEL@COMMIT`.
    static let records: RecordType<String, Self> = RecordType(
        "model_license", coding: .snakeCase, limits: RecordLimits(keepNewest: 5000))
}

extension ScannerSettings {
    package static let record: RecordType<NoKey, ScannerSettings> = RecordType(
        "image_scanner", namePrefix: "settings", coding: .snakeCase)
}

extension ScanRecord {
    /// By digest, with the namespace of a private image.
    package static let records: RecordType<ScopedName, ScanRecord> = RecordType(
        "image_scan", coding: .snakeCase)
}
