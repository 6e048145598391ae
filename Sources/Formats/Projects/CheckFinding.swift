// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Compose
internal import Model

/// What is said of a Compose file, for programs: of its keys, of what is wrong with it, and of what is only to be known.
extension ComposeCheckView.Finding {
    package init(_ finding: KeyFinding) {
        let verdict: ComposeCheckView.Verdict =
            switch finding.verdict {
            case .honoured: .honoured
            case .changed: .changed
            case .refused: .refused
            case .ignored: .ignored
            }
        self.init(
            verdict, service: finding.service, key: finding.key, finding.message, file: finding.file,
            line: finding.line)
    }

    package init(_ remark: Remark) {
        self.init(
            remark.code == .ignored ? .ignored : .changed, service: remark.service, key: remark.key, remark.message,
            file: remark.place?.file, line: remark.place?.line)
    }

    package init(_ fault: ComposeError.Fault) {
        let message = fault.hint.map { "\(fault.message); \($0)" } ?? fault.message
        self.init(
            .refused, service: nil, key: fault.key, message, file: fault.place?.file, line: fault.place?.line)
    }
}

extension Project {
    /// Without those that a finding of the plan says again.
    package var remarkFindings: [ComposeCheckView.Finding] {
        remarks.map { ComposeCheckView.Finding($0) }
    }
}
