# SPDX-License-Identifier: Apache-2.0
"""Prompts for secrets, on a real terminal."""

import http.server
import os
import select
import subprocess
import termios
import threading

from nodes import DEADLINE, Node, NodeTest, eventually

CTRL_C, CTRL_D = b"\x03", b"\x04"


class Prompts(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node())

    def type(self, keys, command):
        """Types once the echo is off. Returns the exit code and the text on the screen."""
        keyboard, terminal = os.openpty()
        for descriptor in (keyboard, terminal):
            self.addCleanup(os.close, descriptor)
        streams = {"stdin": terminal, "stdout": terminal, "stderr": terminal}
        words = [self.one.programs / "hivemind", *command.split()]
        process = self.enterContext(subprocess.Popen(words, env=self.one.env, cwd=self.one.directory, **streams))
        self.addCleanup(process.kill)

        def has_echo():
            return termios.tcgetattr(terminal)[3] & termios.ECHO

        eventually(lambda: not has_echo() or process.poll() is not None, f"the hidden prompt of `{command}`")
        os.write(keyboard, keys)
        code, screen = process.wait(DEADLINE), b""
        while select.select([keyboard], [], [], 0)[0]:
            screen += os.read(keyboard, 4096)
        self.assertTrue(has_echo(), "the echo stayed off")
        self.assertNotIn(b"sesame", screen)
        return code, screen.decode()

    def test_a_typed_secret_is_stored_without_its_newline(self):
        code, screen = self.type("sesame ü\n".encode(), "secret set typed")
        self.assertEqual(code, 0, screen)
        self.assertIn("nothing was changed", self.one.cli("secret", "set", "typed", stdin="sesame ü").stderr)

    def test_a_long_line_is_stored_whole_and_can_be_edited(self):
        code, screen = self.type(f"wrong\x15{'x' * 9000} word\x17ü\x7fy\r\n".encode(), "secret set long")
        self.assertEqual(code, 0, screen)
        self.assertIn("nothing was changed", self.one.cli("secret", "set", "long", stdin=f"{'x' * 9000} y").stderr)

    def test_several_pasted_lines_are_rejected(self):
        for keys in (b"sesame\rtwo\r", b"sesame\rtwo"):
            code, screen = self.type(keys, "secret set pasted")
            self.assertEqual(code, 2, screen)
            self.assertIn("takes one line", screen)
        self.assertNotIn("pasted", self.one.cli("secret", "ls").stdout)

    def test_all_typed_lines_of_headers_are_read(self):
        received = []

        class Loki(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                received.append((self.headers["X-Key"], self.headers["X-Team"]))
                self.wfile.write(b"HTTP/1.0 204 No Content\r\n\r\n")

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Loki))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        command = f"log-target create logs --to loki+http://127.0.0.1:{server.server_port} --headers-stdin"
        code, screen = self.type(b"X-Key: sesame\nX-Team: blue\n" + CTRL_D, command)
        self.assertEqual(code, 0, screen)
        self.assertIn(("sesame", "blue"), received)

    def test_ctrl_c_and_ctrl_d_cancel_the_command(self):
        self.one.cli("admin", "backup", "state.backup")
        for command in (
            "admin restore state.backup --data-dir restored",
            "secret set cancelled",
            "secret link cancelled --url http://127.0.0.1:1/key --credentials-stdin",
            "image login 127.0.0.1:1 --username ada --password-stdin",
            "notify add webhook -",
        ):
            for keys in (CTRL_D, b"sesame" + CTRL_C):
                code, screen = self.type(keys, command)
                self.assertEqual(code, 130, f"{command}: {screen}")
                self.assertIn("nothing was changed", screen)
        self.assertFalse((self.one.directory / "restored").exists())
