# SPDX-License-Identifier: Apache-2.0
"""Drives the web UI in Chromium.

    class Quotas(PageTest):                         # one simulated node (`self.one`) and one browser for the class
        def test_a_quota_is_created(self):
            self.page.go("settings/quotas")
            self.page.act("new-quota", {"namespace": "shop", "apps": "3"})

An element is named by its `data-test`, or by `css SELECTOR`. HIVEMIND_SCREENSHOTS=DIR saves the pictures of `inspect`.
"""

import base64
import json
import os
import time
from pathlib import Path

from nodes import CHECKOUT, Network, Node, NodeTest, eventually

# isort: split
from browser import Browser

ACCESSIBILITY_RULES = (CHECKOUT / "Tests/Support/PageRules.swift").read_text().split('#"""')[1].split('"""#')[0]
MARKUP = "<img src=x onerror=alert(1)>"
DESKTOP, PHONE = (1280, 900), (375, 740)
KEY_CODES = {"Backspace": 8, "Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "End": 35, "Home": 36}
KEY_CODES |= {"ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40}
CONTROL, SHIFT = 2, 8
PATIENCE = 60


def selector(name: str) -> str:
    return json.dumps(name.removeprefix("css ") if name.startswith("css ") else f'[data-test="{name}"]')


def element(name: str) -> str:
    """A script for the first visible match that no dialog or panel covers."""
    return f"""(all => ['dialog[open]', 'aside', 'body'].map(top => all.find(e => e.closest(top))).find(Boolean))(
        [...document.querySelectorAll({selector(name)})].filter(e => e.checkVisibility() || e.type === 'file')
        .filter(e => e.closest('dialog') || !document.querySelector('dialog[open]')))"""


def in_row(key: str, name: str) -> str:
    """The name of an element in a row of a list."""
    return f'css [data-row="{key}"] [data-test="{name}"]'


class Page(Browser):
    """With `keyboard_only`, `press` and `fill` reach their element with Tab and use only keys."""

    keyboard_only = False
    size, scheme = DESKTOP, "light"

    def log_in(self, node: Node, token: str | None = None) -> None:
        """Logs in as an admin, or with a token. For a node in a network namespace, start `Page(dir, node.enter)`."""
        link = node.json("ui", "--no-open")["url"]
        self.open("about:blank")
        self.look(self.size, self.scheme)
        if token:
            self.call("Network.clearBrowserCookies")
        self.open(link.split("/page/")[0] if token else link)
        if token:
            self.fill("token", token)
            self.press("log-in")
        self.until(lambda: self.text("link") == "Live", "the event stream")

    def look(self, size: tuple[int, int] = DESKTOP, scheme: str = "light") -> None:
        """Sets the size of the screen and the colour scheme."""
        self.size, self.scheme = size, scheme
        features = {"prefers-reduced-motion": "reduce", "prefers-color-scheme": scheme}
        self.call("Emulation.setEmulatedMedia", features=[{"name": n, "value": v} for n, v in features.items()])
        self.call(
            "Emulation.setDeviceMetricsOverride", width=size[0], height=size[1], deviceScaleFactor=1, mobile=False
        )

    def settle(self) -> None:
        """Waits until the page is drawn, or until a click has loaded another one."""
        try:
            self.run("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")
        except AssertionError as error:
            if not any(text in str(error) for text in ("navigated or closed", "context was destroyed")):
                raise

    def go(self, place: str) -> None:
        self.run(f"location.hash = {json.dumps('#/' + place)}")
        self.settle()

    def text(self, name: str) -> str:
        return self.run(f"[...document.querySelectorAll({selector(name)})].map(e => e.innerText).join('\\n')")

    def has(self, name: str) -> bool:
        return self.run(f"document.querySelector({selector(name)}) !== null")

    def value(self, name: str) -> str:
        self.shows(name)
        return self.run(f"document.querySelector({selector(name)}).value")

    def until(self, look, what: str, within: float = PATIENCE) -> None:
        """Waits for a condition. A failure shows the page's text and its errors."""
        try:
            eventually(look, what, within)
        except AssertionError as error:
            error.add_note(f"{self.text('css dialog') or self.text('css body')}\n{self.problems}")
            raise

    def shows(self, name: str, *parts: str, within: float = PATIENCE) -> None:
        self.until(lambda: self.has(name) and all(p in self.text(name) for p in parts), f"{parts} in {name}", within)

    def lacks(self, name: str, within: float = PATIENCE) -> None:
        self.until(lambda: not self.has(name), f"{name} to disappear", within)

    def on(self, name: str, action: str) -> None:
        """Runs a script with the element as `e`, once it is enabled."""
        script = f"(e => Boolean(e) && !e.disabled && e.ariaBusy !== 'true' && ({action}, true))({element(name)})"
        self.until(lambda: self.run(script), f"{name} to be enabled")

    def key(self, key: str, code: int | None = None, modifiers: int = 0, **fields: float) -> None:
        event = {"key": key, "windowsVirtualKeyCode": code or KEY_CODES.get(key) or ord(key.upper()), **fields}
        text = "\r" if key == "Enter" else key if len(key) == 1 and not modifiers else ""
        self.call("Input.dispatchKeyEvent", type="keyDown", text=text, modifiers=modifiers, **event)
        self.call("Input.dispatchKeyEvent", type="keyUp", modifiers=modifiers, **event)

    def keys(self, text: str) -> None:
        """Presses keys at the same instant, so that a slow browser still reads them as one shortcut."""
        now = time.time()
        for key in text:
            self.key(key, timestamp=now)

    def tab_to(self, name: str) -> None:
        """Moves the focus to an element with Tab, and with the arrow keys inside a tab bar or a list."""
        self.on(name, "0")
        self.settle()
        next_key = f"""((e, at) => {{
            const row = e?.closest('[role=row][id]'), group = e?.closest('[role=tablist]') ?? row?.closest('[role=grid]');
            if (e === at || e?.matches('.editor') && e.contains(at)) return '';
            if (!group?.contains(at) || row && e.tabIndex >= 0) return e?.compareDocumentPosition(at) & 4 ? 'Back' : 'Tab';
            if (!row) return 'ArrowRight';
            const ahead = row.id.split('-').at(-1) - (group.getAttribute('aria-activedescendant')?.split('-').at(-1) ?? -1);
            return at !== group ? 'Back' : ahead > 0 ? 'ArrowDown' : ahead < 0 ? 'ArrowUp' : '';
        }})({element(name)}, document.activeElement)"""
        for _ in range(300):
            if not (key := self.run(next_key)):
                return
            self.key("Tab" if key == "Back" else key, modifiers=SHIFT if key == "Back" else 0)
            if key.startswith("Arrow"):
                self.settle()
        raise AssertionError(f"the keyboard does not reach {name}")

    def press(self, name: str) -> None:
        if self.keyboard_only:
            self.tab_to(name)
            self.key(" " if self.run("document.activeElement.matches('[type=checkbox], [type=radio]')") else "Enter")
        else:
            self.on(name, "e.focus?.(), e.click()")
        self.settle()

    def fill(self, name: str, value: str | bool | Path) -> None:
        """Types a text, selects an option by its value, sets a checkbox, or chooses a file or folder."""
        self.on(name, "0")
        if isinstance(value, bool):
            if self.run(f"{element(name)}.checked") != value:
                self.press(name)
        elif isinstance(value, Path):
            if self.keyboard_only:
                self.tab_to(name)
            found = self.call("Runtime.evaluate", expression=element(name))["result"]["objectId"]
            self.call("DOM.setFileInputFiles", files=[str(value)], objectId=found)
        elif self.run(f"{element(name)}.localName") == "select":
            self.select(name, value)
        else:
            self.tab_to(name) if self.keyboard_only else self.on(name, "e.focus()")
            self.key("a", modifiers=CONTROL)
            self.call("Input.insertText", text=value) if value else self.key("Backspace")
        self.settle()

    def select(self, name: str, value: str) -> None:
        index = f"[...{element(name)}.options].findIndex(option => option.value === {json.dumps(value)})"
        self.until(lambda: self.run(index) >= 0, f"the option {value} in {name}")
        if not self.keyboard_only:
            return self.on(name, f"e.value = {json.dumps(value)}, e.dispatchEvent(new Event('change'))")
        self.tab_to(name)
        while ahead := self.run(f"{index} - {element(name)}.selectedIndex"):
            self.key("ArrowDown" if ahead > 0 else "ArrowUp")
            self.settle()

    def fill_in(self, values: dict[str, str | bool | Path]) -> None:
        for name, value in values.items():
            self.fill(name, value)

    def act(self, name: str, values: dict[str, str | bool | Path] | None = None) -> None:
        """Opens the dialog of an action, fills it in, submits it, and waits until it closes."""
        self.press(name)
        self.fill_in(values or {})
        self.press("confirm")
        self.lacks("css dialog[open]")

    def set_variable(self, row: str, value: str, *shown: str) -> None:
        """Changes a variable on the open Variables tab. Its plan must show the texts."""
        self.press(in_row(row, "edit-variable"))
        self.fill("value", value)
        self.press("confirm")
        self.shows("plan", *shown)
        self.press("confirm")
        self.lacks("css dialog[open]")

    def command(self) -> str:
        """The equivalent command of the open form."""
        if not self.run(f"Boolean({element('command')})"):
            self.press("show-command")
        return self.text("command")

    def faults(self) -> list[str]:
        """Lists the elements that are inaccessible or wider than the screen."""
        self.settle()
        boxes = "[...document.querySelectorAll('html, body, #top, #main, .rows, .content, dialog, dialog .body')]"
        wide = self.run(
            f"{boxes}.filter(e => e.scrollWidth > e.clientWidth + 1).map(e => e.id || e.className || e.localName)"
        )
        return [fault for fault in [self.run(ACCESSIBILITY_RULES), wide and f"too wide: {wide}"] if fault]

    def picture(self, name: str) -> None:
        if folder := os.environ.get("HIVEMIND_SCREENSHOTS"):
            Path(folder).mkdir(parents=True, exist_ok=True)
            Path(folder, f"{name}.png").write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))

    def inspect(self, name: str) -> None:
        """Checks the present page for `faults` in light, in dark and on a phone."""
        before, faults = (self.size, self.scheme), {}
        for variant, look in {
            "light": (DESKTOP, "light"),
            "dark": (DESKTOP, "dark"),
            "phone": (PHONE, "light"),
        }.items():
            self.look(*look)
            faults[variant] = self.faults()
            self.picture(f"{name}-{variant}")
        self.look(*before)
        self.settle()
        assert not any(faults.values()), f"{name}: {faults}"


class PageTest(NodeTest):
    """Each test starts on the overview as an admin, and fails on a JavaScript error or a policy violation."""

    @classmethod
    def start(cls) -> Node:
        """Starts the class's nodes, and returns the one that serves the page."""
        return cls.enterClassContext(Node("--min-healthy", "0s", tls=True))

    @classmethod
    def setUpClass(cls) -> None:
        cls.one = cls.start()
        cls.page = cls.enterClassContext(Page(cls.one.directory, cls.one.enter))

    def setUp(self) -> None:
        self.page.keyboard_only, self.page.size, self.page.scheme = False, DESKTOP, "light"
        self.page.log_in(self.one)

    def tearDown(self) -> None:
        self.page.settle()
        problems, self.page.problems = self.page.problems, []
        self.assertEqual(problems, [])

    def log_in_as(self, role: str, *flags: str) -> None:
        """Takes the flags of `auth token create`, such as `--namespace` and `--without`."""
        self.page.log_in(self.one, self.one.json("auth", "token", "create", "--role", role, *flags)["token"])


class IsolatedPageTest(PageTest):
    """Its node has a network without a route out, for pages that make the node look up or test a domain."""

    @classmethod
    def start(cls) -> Node:
        cls.bridge = cls.enterClassContext(Network())
        return cls.bridge.node("--min-healthy", "0s", "--listen", "127.0.0.1:4483", runtime="simulated").start()
