# SPDX-License-Identifier: Apache-2.0
"""The rule against services that tick without work finds planted loops."""

import unittest

import planted  # noqa: F401

# isort: split
from checks import timers
from checks.swift_source import SwiftSource

PATH = "Sources/Daemon/Apps/A.swift"
TICK = "while await Clock.tick(every: .seconds(1)) {}"


def found(body, declaration="struct A: Service", exceptions=None):
    file = SwiftSource(PATH, f"{declaration} {{\n{body}\n}}\n")
    return [one.line for one in timers.ticking([file], exceptions or {})]


class TimerTests(unittest.TestCase):
    def test_a_service_that_ticks_or_sleeps_is_found(self):
        for body in [TICK, "while (try? await Task.sleep(for: pause)) != nil {}"]:
            for declaration in ["struct A: Service", "final class A: Sendable, Service", "extension A: Service"]:
                self.assertEqual(found(body, declaration), [2], (declaration, body))

    def test_a_node_loop_must_be_able_to_wait_for_a_write(self):
        pace = "var pace: Pace { .state(every: pause, proposals) }"
        self.assertEqual(found(f"{pace}\nreturn .onTimer", "struct A: NodeLoop"), [2])
        self.assertEqual(found(f"{pace}\nreturn .onWrite", "struct A: NodeLoop"), [])

    def test_polling_a_mark_is_not_waiting(self):
        self.assertEqual(found(f"{TICK}\nif StateMark(proposals).isCurrent {{}} // .onWrite"), [2])

    def test_a_service_that_waits_and_other_types_pass(self):
        for wait in ["return .onWrite", "await mark.waitForChange()"]:
            self.assertEqual(found(f"{TICK}\n{wait}"), [], wait)
        self.assertEqual(found(TICK, "struct A: ServiceReader"), [])

    def test_an_exception_holds_only_while_it_is_used(self):
        exceptions = {"Apps/A.swift": "a lease"}
        self.assertEqual(found(TICK, exceptions=exceptions), [])
        self.assertEqual(found("", exceptions=exceptions), [1])
