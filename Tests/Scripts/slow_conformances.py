# SPDX-License-Identifier: Apache-2.0
"""Compares the CLI's index of protocol conformances with the Swift runtime. It compiles a program, so it is slow."""

import subprocess
import tempfile
import unittest
from pathlib import Path

INDEX = Path(__file__).resolve().parents[2] / "Sources/Executables/CConformances/conformances.c"
WRAP = "--wrap=swift_conformsToProtocol,--wrap=swift_conformsToProtocolWithExecutionContext"
PROGRAM = """
import Glibc

protocol Marked { static var mark: String { get } }
extension Marked { static var mark: String { "\\(Self.self)" } }
struct Plain: Marked, Codable, Hashable {}
struct Unmarked {}
enum Choice: String, CaseIterable, CodingKey, Marked { case one }
struct Always<Value>: Marked {}
struct Sometimes<Value> {}
extension Sometimes: Marked where Value: Marked {}
extension Optional: Marked where Wrapped: Marked {}
struct Unique: ~Copyable {}
struct Pointer<Key: Hashable, Value: ~Copyable> {}
extension Pointer: Marked where Value: Copyable {}
extension Int: Marked {}
extension timespec: Marked {}
class Parent: Marked {}
final class Child: Parent {}
struct Isolated: @MainActor Marked { @MainActor static var mark: String { "isolated" } }

@inline(never) func describe(_ type: Any.Type) -> String {
    let answers = [
        type is any Hashable.Type, type is any Decodable.Type, type is any CodingKey.Type, type is any Collection.Type,
        type is any CaseIterable.Type, type is any CustomStringConvertible.Type, type is any BinaryInteger.Type,
    ]
    return "\\(type) \\((type as? any Marked.Type)?.mark ?? "-") \\(answers)"
}

@inline(never) func report() {
    let types: [Any.Type] = [
        Plain.self, Unmarked.self, Choice.self, Always<Int>.self, Sometimes<Plain>.self, Sometimes<Unmarked>.self,
        Plain?.self, Unmarked?.self, Int.self, String.self, [Plain].self, [Unmarked].self, timespec.self, timeval.self,
        Parent.self, Child.self, Isolated.self, (Int, Int).self, (any Marked).self, Pointer<Int, Int>.self,
        Pointer<Int, Unique>.self, UnsafePointer<Unique>.self, Range<Int>.self, [String: Plain].self,
    ]
    for type in types { print(describe(type)) }
    // The runtime looks up the conformances that a generic type requires when it reads the type's name.
    print(_typeByName(_mangledTypeName([Plain: Set<Choice>].self)!)!)
}

report()
await Task.detached { report() }.value
"""


class ConformanceIndexTests(unittest.TestCase):
    def test_the_index_gives_the_answers_of_the_runtime(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def run(*words):
            done = subprocess.run(words, cwd=directory, capture_output=True, text=True, timeout=300, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        (directory / "main.swift").write_text(PROGRAM)
        run("swiftc", "-c", "-static-stdlib", "main.swift", "-o", "main.o")
        run("clang", "-c", "-O2", "-fPIC", INDEX, "-o", "index.o")
        link = ["swiftc", "-static-stdlib", "-use-ld=lld", "main.o", "index.o", "-o"]
        run(*link, "plain")
        run(*link, "indexed", "-Xclang-linker", f"-Wl,{WRAP}")
        expected = run("./plain")
        self.assertIn("Sometimes<Plain> Sometimes<Plain> [", expected)
        self.assertIn("Sometimes<Unmarked> - [", expected)
        self.assertIn("Pointer<Int, Unique> - [", expected)
        self.assertEqual(run("./indexed"), expected)
