# SPDX-License-Identifier: Apache-2.0
import unittest

import planted  # noqa: F401

# isort: split
from checks import declarations, reference_tables
from checks.tree import CheckError

PROBLEM = """public struct Problem {
    public enum Code: String {
        /// Retry `later`, or see
        /// `requestId`.
        case tooBusy = "too_busy"
        case `internal`

        public var status: Int {
            switch self {
            case .tooBusy: 429
            case .internal: 500
            }
        }
    }
    /// Nil for a | b.
    @OrNull public private(set) var oldestIndex: Int?
    /// Not sent.
    var hidden: Int
    func run() {
        /// A local.
        let local = "}"
    }
}
extension Problem.Cause {
    /// Too late.
    static let late = Self(rawValue: "came_late")
}
struct Reason: Codable {
    enum Code {
        case gone
    }
    var isFinal: Bool {
        switch self {
        case .other,
            .gone:
            true
        default: false
        }
    }
}
enum ProblemAPI {
    /// Do not poll it.
    static let list = Endpoint<NoBody, Problem>(
        .get, "/v1/problems", summary: "List")
}
"""
ROUTES = """# Endpoints

## Apps

| `GET /v1/problems` | viewer |

## Types

### Problem

`code` (`hidden`), `oldest_index?` integer
"""
TABLES = """enum Tables {
    static let statements = \"\"\"
        -- One row.
        CREATE TABLE IF NOT EXISTS alerts (
            id INTEGER CHECK (id = 1),
            PRIMARY KEY (id)
        ) STRICT;
        ALTER TABLE alerts ADD COLUMN later TEXT;
        \"\"\"
    static let causeColumns: String = ["alerts"].map { "ALTER TABLE \\($0)" }
    static let reasonTables: [String] = []
}
"""
RULE = f"{reference_tables.RULES}Disk.swift"


class ReferenceTables(unittest.TestCase):
    def test_members_have_their_types_and_no_locals(self):
        found = [f"{member.owner}.{member.raw_value}" for member in declarations.members(PROBLEM)]
        self.assertEqual(found[:3], ["Problem.Code.too_busy", "Problem.Code.internal", "Problem.Code.status"])
        self.assertEqual(found[3:6], ["Problem.oldestIndex", "Problem.hidden", "Problem.Cause.came_late"])

    def test_errors_have_their_status_comment_and_finality(self):
        page = "\n".join(reference_tables.errors({"": PROBLEM}))
        self.assertIn("| `too_busy` | 429 | Retry `later`, or see `request_id`. |\n| `internal` | 500 |  |", page)
        self.assertIn("| `gone` |  | yes |", page)
        self.assertIn("| `came_late` | Too late. |", page)

    def test_only_fields_of_the_api_appear(self):
        page = "\n".join(reference_tables.api_fields({"": PROBLEM}, ROUTES))
        self.assertIn("| `GET /v1/problems` | Do not poll it. |", page)
        self.assertIn("| `oldest_index` | Null for a \\| b. |", page)
        self.assertNotIn("hidden", page)

    def test_a_table_has_its_comment_and_later_columns(self):
        columns = ["id", "later", "reason_cause", "reason_subject", "actions"]
        self.assertEqual(reference_tables.sql_tables({"": TABLES}), {"alerts": (columns, "One row.")})

    def test_a_finding_has_its_own_comment_or_that_of_its_rule(self):
        rule = '/// A disk is full. More.\nFinding("full", x)\n// Finding `slow`: it is slow.\nFinding("slow", x)'
        meanings = reference_tables.finding_meanings({RULE: rule}, [])
        self.assertEqual(meanings, {"full": "A disk is full.", "slow": "It is slow."})

    def test_findings_and_their_descriptions_must_match(self):
        for text, message in [('Finding("new", x)', "has no description"), ("// Finding `old`: x.", "does not exist")]:
            with self.subTest(text), self.assertRaisesRegex(CheckError, message):
                reference_tables.finding_meanings({RULE: text}, [])

    def test_metrics_come_from_their_help_texts(self):
        text = """"# HELP hivemind_a One.\\n"; metric("process_b", "gauge", "Two."); count("hivemind_c", Metric.c.help)
            DurationHistogram("hivemind_job", of: "jobs"); durations.text(counter: "hivemind_jobs_total")"""
        expected = {
            "hivemind_a": "One.",
            "process_b": "Two.",
            "hivemind_c": "Three.",
            "hivemind_jobs_total": "Number of jobs by result.",
            "hivemind_job_duration_seconds": "Duration of jobs.",
        }
        self.assertEqual(dict(reference_tables.exported_metrics(text, {"c": "Three."})), expected)
