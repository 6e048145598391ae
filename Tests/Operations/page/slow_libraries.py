# SPDX-License-Identifier: Apache-2.0
"""The terminal and the code editor work under the content security policy, and by keyboard."""

import json

from assembled_images import busybox_image
from nodes import Network, eventually

from page.support import CONTROL, MARKUP, PHONE, SHIFT, PageTest

EDITOR_FORM = """Promise.all([import('/page/base/dom.js'), import('/page/widgets/editor.js')]).then(([{ h, patch }, { editorView }]) => {
    const host = document.querySelector('#main').insertAdjacentElement('afterbegin', document.createElement('div'));
    const state = window.state = { value: 'services:\\n  web: 1', marks: [], submitted: 0 };
    (window.redraw = () => patch(host, [h('form', { onsubmit: event => { event.preventDefault(); state.submitted += 1; } },
        editorView({ value: state.value, marks: state.marks, language: 'yaml', 'aria-label': 'File', 'data-test': 'code',
            onInput: value => { state.value = value; redraw(); } }),
        h('button', { 'data-test': 'after' }, 'Save'))]))();
})"""


class Libraries(PageTest):
    @classmethod
    def start(cls):
        node = cls.enterClassContext(Network()).node("--min-healthy", "0s", tls=True).start()
        node.cli("image", "import", busybox_image(node.directory / "box.tar", "box:1"))
        node.cli("deploy", "box", "--image", "box:1", "--stop-timeout", "0s", "--", "sleep", "3600")
        return node

    def enter(self, line):
        for letter in line:
            self.page.key(letter, code=ord(letter.upper()) if letter.isalnum() else 0xE2)
        self.page.key("Enter")

    def loaded(self):
        names = self.page.run("performance.getEntriesByType('resource').map(entry => entry.name).join(' ')")
        return {name for name in ("xterm", "codemirror") if name in names}

    def test_a_shell_runs_full_screen_programs(self):
        page = self.page
        self.assertEqual(self.loaded(), set())
        page.keyboard_only = True
        page.go("apps/default/box/shell")
        page.press("open-shell")
        page.shows("terminal", "#")
        self.assertEqual(self.loaded(), {"xterm"})
        self.enter(r"printf '\033[31mred\033[38;2;9;200;90m\303\274\033[0m\n'; echo '" + MARKUP + "' $((6*7))")
        page.shows("terminal", "redü", f"{MARKUP} 42")

        self.enter("sh -c 'echo waiting$((1+1)); exec sleep 600'")
        page.shows("terminal", "waiting2")
        page.key("c", modifiers=CONTROL)
        page.shows("terminal", "^C")
        self.enter("vi /tmp/note")
        page.shows("terminal", "~", "1/1")
        self.enter("iwritten")
        page.call("Input.insertText", text="in vi")
        page.key("Escape")
        page.shows("terminal", "- /tmp/note [Modified]")
        self.enter(":wq")
        read = ("exec", "box", "--", "cat", "/tmp/note")
        eventually(lambda: self.one.cli(*read, code=None).stdout.strip() == "written\nin vi", "the file")
        page.shows("terminal", "redü")
        page.picture("shell")

        page.look(PHONE)

        def is_narrow():
            self.enter("clear; [ $(stty size | cut -d' ' -f2) -lt 50 ] && echo narrow$((1+1))")
            return "narrow2" in page.text("terminal")

        eventually(is_narrow, "the terminal to follow the screen's width")
        page.inspect("shell")
        page.key("Escape", modifiers=SHIFT)
        self.assertEqual(page.run("document.activeElement.dataset.test"), "end-shell")
        page.go("apps/default/box/logs")
        page.go("apps/default/box/shell")
        page.shows("terminal", "#")
        self.enter("exit 3")
        page.shows("css section.shell", "exited with code 3")

    def test_the_editor_edits_marks_lines_and_lets_the_focus_go(self):
        page = self.page
        page.run(EDITOR_FORM)
        page.shows("css .CodeMirror .cm-atom", "services")
        self.assertEqual(self.loaded(), {"codemirror"})
        page.keyboard_only = True
        text = f'services:\n  web: # a comment\n    image: "{MARKUP}"\n    scale: 2'
        page.fill("code", text)
        page.key("Enter")
        page.key("x")
        page.until(lambda: page.run("state.value") == text + "\n    x", "the typed text, with its indentation")

        page.run(f"state.marks = [{{ line: 3, message: {json.dumps(MARKUP)} }}], redraw()")
        page.shows("css .line-note", MARKUP)
        page.inspect("editor")
        page.run("state.marks = [], state.value = 'a: 1', redraw()")
        page.lacks("css .line-note")
        self.assertEqual(page.value("code"), "a: 1")

        page.key("Enter", modifiers=CONTROL)
        self.assertEqual(page.run("[state.submitted, state.value]"), [1, "a: 1"])
        page.key("Tab")
        self.assertEqual(page.run("document.activeElement.dataset.test"), "after")
