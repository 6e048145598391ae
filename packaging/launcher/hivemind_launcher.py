#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the Hivemind client on a node over SSH, and gives it this computer's files, ports and terminal.

Start with one of these:
  hivemind cluster create USER@HOST --package FILE    set up new servers
  hivemind context create NAME --ssh USER@HOST        use a cluster that exists

After that, `hivemind --help` lists all commands.
"""

# Sources/API/Client/SSH/Laptop.swift has the other side. docs/decisions/0061 describes the requests.

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import os
import re
import secrets
import select
import shlex
import shutil
import signal
import socket
import stat
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
import weakref
import webbrowser
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import IO, Any

__version__ = "0.6.0"

IS_WINDOWS = sys.platform == "win32"
JSON, OUTPUT, ERROR = 0, 1, 2
FILE_BYTES_MAX = 64 << 20
SSH_FAILED, NOT_FOUND = 255, 127
DESTINATION = re.compile(
    r"(?:ssh://)?(?:(?P<user>\w[\w.+@-]*)@)?(?:\[(?P<ipv6>[\w:.]+)\]|(?P<host>\w[\w.+-]*))(?::(?P<port>\d+))?(/[\w./+-]*)?",
    re.ASCII,
)
PROJECT_FILE = re.compile(r"(docker-)?compose\.ya?ml|Dockerfile|Containerfile")
# The client reads these, whatever the command line names.
USUAL_VARIABLES = re.compile(
    r"(COMPOSE|MLLM|HIVEMIND(?!_SOCKET|_CONFIG_DIR))_\w+|NO_COLOR|CI|GITHUB_SHA|CI_COMMIT_SHA|COLUMNS|TZ"
    r"|(VAULT|BAO)_(ADDR|NAMESPACE)|AWS_REGION|HF_ENDPOINT"
)
Context = dict[str, Any]


class Failure(Exception):
    def __init__(self, message: str, hint: str = "", status: int = 1) -> None:
        super().__init__(message)
        self.hint: str = hint
        self.status: int = status


def start_thread(work: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def own_words(arguments: list[str]) -> list[str]:
    """The words after `--` are a container's command."""
    return arguments[: arguments.index("--")] if "--" in arguments else arguments


def contains_home(path: Path) -> bool:
    """A container's path, such as / or /home, must not open this whole computer."""
    return Path.home().is_relative_to(path)


def values_of(option: str, arguments: list[str]) -> list[str]:
    own = own_words(arguments)
    joined = [word.partition("=")[2] for word in own if word.startswith(option + "=")]
    return [value for index, value in enumerate(own[1:]) if own[index] == option] + joined


def verb_of(arguments: list[str]) -> list[str]:
    """The words that are neither options nor their values."""
    flags = ("--serve-dns", "--no-encrypt", "--dry-run", "--yes", "--json", "--quiet", "-q", "-y")
    return [
        word
        for before, word in zip(["", *arguments], arguments)  # noqa: B905, because Python 3.9 lacks `strict`
        if not word.startswith("-") and (not before.startswith("-") or "=" in before or before in flags)
    ]


def ssh_command(destination: str, *options: str) -> list[str]:
    match = DESTINATION.fullmatch(destination)
    if not match:
        raise Failure(f"invalid SSH destination `{destination}`", "use user@host or user@host:port", 2)
    program = shutil.which("ssh")
    if not program:
        raise Failure("cannot find `ssh`", "install OpenSSH's client")
    login = ["-l", match["user"]] if match["user"] else []
    port = ["-p", match["port"]] if match["port"] else []
    settings = ["-oConnectTimeout=10", "-oServerAliveInterval=10", "-oRemoteCommand=none", "-oLogLevel=ERROR"]
    return [program, *options, *settings, *login, *port, "--", match["ipv6"] or match["host"]]


def to_node(path: Path) -> str:
    """The node knows C:\\Users as /C/Users."""
    if IS_WINDOWS and not re.fullmatch("[A-Za-z]:", path.drive):
        raise Failure(f"the launcher cannot use the network path `{path}`", "map it to a drive letter")
    return f"/{path.drive[0].upper()}{path.as_posix()[2:]}" if IS_WINDOWS else str(path)


def from_node(text: str) -> Path:
    if IS_WINDOWS:
        text = re.sub(r"^/([A-Z])(/|$)", r"\1:/", text)
    return Path(os.path.abspath(text or "/"))


class Contexts:
    """The saved connections. The client for Linux uses the same file."""

    def __init__(self) -> None:
        self.path: Path = Path(
            os.environ.get("HIVEMIND_CONFIG_DIR") or Path.home() / ".config/hivemind", "contexts.json"
        )
        try:
            saved = json.loads(self.path.read_bytes()) if self.path.exists() else {"contexts": []}
            self.all: dict[str, Context] = {context["name"]: context for context in saved["contexts"]}
        except (ValueError, KeyError, TypeError) as error:
            raise Failure(f"cannot parse {self.path}: {error}", "rename the file and add the contexts again") from error
        self.current: str | None = saved.get("current")

    def save(self) -> None:
        self.path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with tempfile.NamedTemporaryFile("w", dir=self.path.parent, delete=False) as draft:
            json.dump({"current": self.current, "contexts": [self.all[name] for name in sorted(self.all)]}, draft)
        os.replace(draft.name, self.path)

    def required(self, name: str) -> Context:
        if name not in self.all:
            raise Failure(f"context `{name}` does not exist", "run `hivemind context ls`", 6)
        return self.all[name]

    def run_locally(self, verb: list[str]) -> bool:
        """These must work while every server is down. Returns whether `verb` is one of them."""
        if verb in (["context", "ls"], ["context", "list"]):
            for name, context in self.all.items():
                print("*" if name == self.current else " ", name, " ".join(destinations_of(context)))
        elif len(verb) == 3 and verb[:2] == ["context", "use"]:
            self.current = self.required(verb[2])["name"]
            self.save()
            print(f"context `{verb[2]}` is now the current context")
        elif len(verb) == 3 and verb[0] == "context" and verb[1] in ("rm", "delete"):
            del self.all[self.required(verb[2])["name"]]
            self.current = None if self.current == verb[2] else self.current
            self.save()
            print(f"context `{verb[2]}` deleted")
        else:
            return False
        return True


def destinations_of(context: Context) -> list[str]:
    usual = [address[4:] for address in context.get("addresses", []) if address.startswith("ssh ")]
    return list(dict.fromkeys([*usual, *context.get("servers", []), *context.get("nodes", [])]))


class Access:
    """What a node may read: the project around the working directory, and what the command line or the project names."""

    def __init__(self, arguments: list[str]) -> None:
        self.keys: Path = (Path.home() / ".ssh").resolve()
        words = [*own_words(arguments), os.environ.get("COMPOSE_FILE", ""), os.environ.get("COMPOSE_ENV_FILES", "")]
        pieces = words + [piece for word in words for piece in re.split(f"[=,{os.pathsep}]", word)]
        self.typed: set[Path] = {Path(os.path.abspath(piece)) for piece in pieces if piece and os.path.lexists(piece)}
        self.roots: set[Path] = {path for path in self.typed if not contains_home(path)}
        for path in self.typed:
            if path.suffix in (".yaml", ".yml") and not contains_home(path.parent):
                self.roots.add(path.parent)
            self.roots.update(path.with_name(name) for name in self.checksum_names(path))
        for folder in [Path.cwd(), *(parent for parent in Path.cwd().parents if not contains_home(parent))]:
            with suppress(OSError):
                if any(PROJECT_FILE.fullmatch(name) for name in os.listdir(folder)):
                    self.roots.add(folder)

    @staticmethod
    def checksum_names(path: Path) -> list[str]:
        return [f"{path.name}.sha256", "SHA256SUMS", "SHA256SUMS.asc"] if path.name else []

    def allows(self, path: Path) -> bool:
        return any(place in self.roots for place in [path, *path.parents]) and (
            path in self.typed or not Path(os.path.realpath(path)).is_relative_to(self.keys)
        )

    def require(self, path: Path) -> Path:
        if not self.allows(path):
            raise Failure(f"the launcher does not send `{path}`, because neither the command nor the project names it")
        return path

    def add_mentions(self, file: Path, text: str) -> None:
        """A Compose file may name paths outside its folder."""
        if file.suffix not in (".yaml", ".yml") and ".env" not in file.name:
            return
        pieces = re.findall(r"(?:\b[A-Za-z]:(?=[\\/]))?[^\r\n:\"',\[\]{}=#]+", os.path.expandvars(text))
        for piece in (piece.lstrip(" \t-").rstrip() for piece in pieces):
            path = Path(os.path.abspath(file.parent / os.path.expanduser(piece)))
            if not contains_home(path) and not path.is_relative_to(file.parent) and os.path.lexists(path):
                self.roots = self.roots | {path}


def variables_named_in(text: str) -> dict[str, str]:
    names = set(re.findall(r"[A-Za-z_]\w*", text)) - {"HOME", "HIVEMIND_SOCKET"}
    return {name: os.environ[name] for name in names if name in os.environ}


def entry_of(path: Path) -> dict[str, object] | None:
    """None for a socket, a device, or a file that has just been deleted."""
    try:
        own = path.lstat()
    except FileNotFoundError:
        return None
    is_link, is_folder = stat.S_ISLNK(own.st_mode), stat.S_ISDIR(own.st_mode)
    if not (is_link or is_folder or stat.S_ISREG(own.st_mode)):
        return None
    mode = mode_of(own)
    stamp = f"{mode}" if is_folder else f"{mode} {own.st_size} {own.st_mtime_ns} {own.st_ctime_ns} {own.st_ino}"
    stamp += "x" if mode & 0o100 else ""
    return {
        "isDirectory": is_folder or is_link and path.is_dir(),
        "isLink": is_link,
        "size": own.st_size,
        "stamp": stamp,
    }


def mode_of(status: os.stat_result) -> int:
    # Windows has no mode, and Docker's client for Windows makes every file executable too.
    return 0o755 if IS_WINDOWS else stat.S_IMODE(status.st_mode)


def write_tar(stream: IO[bytes], files: Iterable[tuple[str, Path]]) -> None:
    with tarfile.open(fileobj=stream, mode="w|", bufsize=1 << 16) as archive:
        for name, path in files:
            own, member = path.lstat(), tarfile.TarInfo(name)
            member.mode, member.mtime = mode_of(own), int(own.st_mtime)
            if stat.S_ISREG(own.st_mode):
                member.size = own.st_size
                with path.open("rb") as content:
                    archive.addfile(member, content)
            elif stat.S_ISLNK(own.st_mode):
                member.type, member.linkname = tarfile.SYMTYPE, os.readlink(path).replace(os.sep, "/")
                archive.addfile(member)
            elif stat.S_ISDIR(own.st_mode):
                member.type = tarfile.DIRTYPE
                archive.addfile(member)


def read_tar(stream: IO[bytes], typed: str, is_content: bool) -> None:
    """Unpacks as `docker cp` does: into a directory that exists, or else under the given name."""
    target = Path(typed).resolve()
    base: Path | None = None
    draft: Path | None = None

    def place(name: str, top: Path) -> Path:
        path = Path(os.path.abspath(top.joinpath(*name.split("/")[1:])))
        if path != top and not path.parent.resolve().is_relative_to(top) or IS_WINDOWS and ":" in name:
            raise Failure(f"`{name}` would be written outside `{typed}`")
        return path

    with tarfile.open(fileobj=stream, mode="r|", bufsize=1 << 16) as archive, ExitStack() as drafts:
        for member in archive:
            if base is None:
                if typed.endswith(("/", os.sep)) and not member.isdir() and not target.is_dir():
                    raise Failure(f"the directory `{typed}` does not exist")
                base = place(f"/{member.name}", target) if target.is_dir() and not is_content else target
            path = place(member.name, base)
            if path.is_symlink() or (member.issym() or member.islnk()) and path.is_file():
                path.unlink()
            if member.isdir():
                path.mkdir(member.mode & 0o777 | 0o700, exist_ok=True)
            elif member.issym():
                path.symlink_to(member.linkname)
            elif member.islnk():
                shutil.copy2(place(member.linkname, base), path, follow_symlinks=False)
            elif content := archive.extractfile(member):
                # An interrupted copy must not replace a file. Neighbours share a folder for their drafts.
                if draft is None or draft.parent.parent != path.parent:
                    drafts.close()
                    folder = drafts.enter_context(tempfile.TemporaryDirectory(dir=path.parent, prefix=".hivemind-"))
                    draft = Path(folder, "file")
                with draft.open("wb") as file:
                    shutil.copyfileobj(content, file, 1 << 16)
                draft.chmod(member.mode & 0o777)
                os.utime(draft, (member.mtime, member.mtime))
                os.replace(draft, path)


class Request:
    """One connection from the client."""

    def __init__(self, connection: socket.socket) -> None:
        self.connection: socket.socket = connection
        self.input: Any = connection.makefile("rb")
        self.lock: threading.RLock = threading.RLock()

    def frame(self, kind: int, content: bytes = b"") -> None:
        with self.lock:
            self.connection.sendall(struct.pack(">BI", kind, len(content)) + content)

    def answer(self, value: object) -> None:
        self.frame(JSON, json.dumps(value).encode())

    def send_tar(self, files: Iterable[tuple[str, Path]]) -> None:
        self.answer(True)
        try:
            with self.connection.makefile("wb") as stream:
                write_tar(stream, files)
        except OSError as error:
            # The client only sees that the archive ends early.
            if error.filename:
                print(f"error: cannot read {error.filename}: {error.strerror}", file=sys.stderr)


def copy(read: Callable[[int], bytes], write: Callable[[bytes], object], end: Callable[[], object]) -> None:
    with suppress(OSError, ValueError):
        while data := read(1 << 16):
            write(data)
    with suppress(OSError):
        end()


class Session:
    """Answers the requests of one command. Each `on_` method is an action of the client."""

    def __init__(self, arguments: list[str], contexts: Contexts, context: Context | None) -> None:
        self.arguments: list[str] = arguments
        self.contexts: Contexts = contexts
        self.context: Context | None = context
        self.access: Access = Access(arguments)
        self.token: str = secrets.token_hex(16)
        self.adds_servers: bool = verb_of(arguments)[:2] in (["cluster", "create"], ["node", "add"])
        self.control: Request | None = None
        self.connections: weakref.WeakSet[socket.socket] = weakref.WeakSet()
        self.listeners: dict[str, socket.socket] = {}
        self.children: list[subprocess.Popen[bytes]] = []
        self.logins: set[str] = set()
        self.login_lock: threading.Lock = threading.Lock()

    def serve(self, listener: socket.socket) -> None:
        with suppress(OSError):
            while True:
                start_thread(self.handle, listener.accept()[0])

    def handle(self, connection: socket.socket) -> None:
        request = Request(connection)
        self.connections.add(connection)
        with suppress(OSError), connection, request.input:
            if not hmac.compare_digest(request.input.readline(100).strip(), self.token.encode()):
                return
            try:
                asked = json.loads(request.input.readline(FILE_BYTES_MAX))
                getattr(self, f"on_{asked['action']}")(request, *asked["words"])
            except (Failure, OSError, ValueError, AttributeError, tarfile.TarError) as error:
                request.frame(ERROR, str(error).encode(errors="replace"))
                # Closing with unread data could discard the answer.
                connection.shutdown(socket.SHUT_WR)
                copy(request.input.read1, len, int)

    def on_hello(self, request: Request) -> None:
        variables = {name: value for name, value in os.environ.items() if USUAL_VARIABLES.fullmatch(name)}
        variables.update(variables_named_in(" ".join(self.arguments)), HOME=to_node(Path.home()))
        # A cluster learns only the names of the other contexts.
        known = [
            context if context is self.context else {"name": name, "addresses": [], "digest": ""}
            for name, context in self.contexts.all.items()
        ]
        greeting = {
            "id": f"{socket.gethostname()} {Path.home()}",
            "arguments": self.arguments,
            "directory": to_node(Path.cwd()),
            "isWindows": IS_WINDOWS,
            "variables": variables,
            "contexts": json.dumps({"current": self.context and self.context["name"], "contexts": known}),
        }
        request.answer(greeting)
        self.control = request
        # The client ends when these heartbeats do.
        while not select.select([request.connection], [], [], 10)[0]:
            request.frame(0)
        # The client has ended, and `ssh` waits for all forwarded connections.
        for connection in list(self.connections):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def on_contexts(self, request: Request, text: str) -> None:
        changed, saved = json.loads(text), Contexts()
        creates = verb_of(self.arguments)[1:2] in (["create"], ["add"])
        before = (saved.current, dict(saved.all))
        for context in changed["contexts"]:
            name = context["name"]
            is_used = self.context is not None and name == self.context["name"]
            is_new = creates and (name not in saved.all or name in self.arguments)
            if context != self.context and destinations_of(context) and (is_used or is_new):
                saved.all[name] = context
            if name == changed.get("current") and name in saved.all and (is_new or is_used and self.adds_servers):
                saved.current = name if verb_of(self.arguments)[0] != "node" else saved.current
        if before != (saved.current, saved.all):
            saved.save()
        request.answer(True)

    def on_list(self, request: Request, *folders: str) -> None:
        request.answer([self.listing(folder) for folder in folders])

    def listing(self, text: str) -> dict[str, object]:
        folder = from_node(text)
        if IS_WINDOWS and not text.strip("/"):
            drive = {"isDirectory": True, "isLink": False, "size": 0, "stamp": ""}
            return {root.drive[:1].upper(): drive for root in self.access.roots}
        if not self.access.allows(folder):
            ways = [path for root in self.access.roots for path in [root, *root.parents]]
            paths = {path for path in ways if path.parent == folder != path}
        else:
            paths = {path for path in folder.iterdir() if path != self.access.keys} if folder.is_dir() else set()
        return {path.name: entry for path in paths if (entry := entry_of(path))}

    def on_read(self, request: Request, name: str) -> None:
        if not (path := from_node(name)).exists() and path.name in " ".join(self.arguments):
            raise Failure(f"cannot read {path}: No such file or directory")
        self.access.require(path)
        with path.open("rb") as file:
            content = file.read(FILE_BYTES_MAX + 1)
        if len(content) > FILE_BYTES_MAX:
            raise Failure(f"`{path}` is larger than {FILE_BYTES_MAX >> 20} MiB")
        text = content.decode(errors="replace").replace("\0", "")
        self.access.add_mentions(path, text)
        request.answer({"content": base64.b64encode(content).decode(), "variables": variables_named_in(text)})

    def on_pack(self, request: Request, folder: str, *names: str) -> None:
        files = [(name, self.access.require(from_node(f"{folder}/{name}"))) for name in names]
        request.send_tar(files)

    def on_send(self, request: Request, typed: str, content: str) -> None:
        self.require_copy(typed, is_source=True)
        if not os.path.lexists(typed):
            raise Failure(f"`{typed}` does not exist")
        top = Path(typed).resolve() if content or typed.endswith("/") else Path(os.path.abspath(typed))
        files = [top]
        for path in files:
            if path.is_dir() and not path.is_symlink():
                files.extend(sorted(path.iterdir()))
        name = "." if content else top.name
        request.send_tar(("/".join([name, *path.relative_to(top).parts]), path) for path in files)

    def on_receive(self, request: Request, typed: str, content: str) -> None:
        self.require_copy(typed, is_source=False)
        request.answer(True)
        read_tar(request.input, typed, bool(content))
        copy(request.input.read1, len, int)
        request.answer(True)

    def require_copy(self, typed: str, is_source: bool) -> None:
        """The source of `cp` stands before the container's path, and its destination after that."""
        is_named = verb_of(self.arguments)[:1] == ["cp"] and typed in self.arguments
        if not is_named or is_source != any(":" in word for word in self.arguments[self.arguments.index(typed) + 1 :]):
            raise Failure(f"the command does not copy {'from' if is_source else 'to'} `{typed}`")

    def on_listen(self, request: Request, address: str, port: str) -> None:
        if address != "127.0.0.1" and address not in " ".join(self.arguments):
            raise Failure(f"the command does not name the address {address}")
        try:
            listener = socket.create_server((address, int(port)))
        except OSError as error:
            raise Failure(f"cannot listen on {address}:{port}: {os.strerror(error.errno or 0)}") from error
        self.listeners[str(listener.getsockname()[1])] = listener
        request.answer(listener.getsockname()[1])

    def on_accept(self, request: Request, port: str) -> None:
        with self.listeners[port].accept()[0] as visitor:
            visitor.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            request.answer(True)
            start_thread(
                copy, visitor.recv, request.connection.sendall, lambda: request.connection.shutdown(socket.SHUT_WR)
            )
            copy(request.input.read1, visitor.sendall, lambda: visitor.shutdown(socket.SHUT_RDWR))

    def on_browse(self, request: Request, url: str) -> None:
        request.answer(url.startswith(("http://", "https://")) and webbrowser.open(url))

    def on_ssh(self, request: Request, destination: str, mode: str) -> None:
        named = [word.removeprefix("ssh://") for word in [*self.arguments, *values_of("--ssh", self.arguments)]]
        if destination not in named + destinations_of(self.context or {}):
            raise Failure(f"neither the command nor the context names the server {destination}")
        if mode == "settings":
            command = ssh_command(destination, "-G")
        elif mode == "shell":
            self.accept_host(destination)
            command = [*ssh_command(destination, "-T", "-oBatchMode=yes", "-oClearAllForwardings=yes"), "sh"]
        elif re.fullmatch(r"127\.0\.0\.1:\d+:127\.0\.0\.1:\d+", mode):
            options = ["-T", "-oBatchMode=yes", "-oExitOnForwardFailure=yes", "-oControlPath=none", "-L", mode]
            command = [*ssh_command(destination, *options), "sh"]
        else:
            raise Failure(f"unknown mode `{mode}`")
        child = self.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        assert child.stdin and child.stdout and child.stderr
        stdin = child.stdin
        start_thread(copy, request.input.read1, lambda data: (stdin.write(data), stdin.flush()), stdin.close)
        errors = start_thread(copy, child.stderr.read1, lambda data: request.frame(ERROR, data), int)  # type: ignore[attr-defined]
        copy(child.stdout.read1, lambda data: request.frame(OUTPUT, data), child.stdout.close)  # type: ignore[attr-defined]
        errors.join(2)
        request.answer(child.wait())
        request.connection.shutdown(socket.SHUT_RDWR)

    def accept_host(self, destination: str) -> None:
        """Lets `ssh` ask about the key of each new server, one at a time."""
        with self.login_lock:
            if self.adds_servers and sys.stdin.isatty() and destination not in self.logins:
                self.logins.add(destination)
                subprocess.run([*ssh_command(destination, "-nT", "-oNumberOfPasswordPrompts=0"), "true"], check=False)

    def start(self, command: list[str], is_attached: bool = False, **files: Any) -> subprocess.Popen[bytes]:
        """Ctrl-C must not end `ssh`, because the client may handle it."""
        flags = getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0)
        child = subprocess.Popen(command, creationflags=flags, start_new_session=not is_attached, **files)
        self.children.append(child)
        return child

    def run_on(self, destination: str, address: str) -> int:
        """Returns the exit code. `control` is None afterwards if the client did not start."""
        name = f"hivemind-{secrets.token_hex(8)}"
        has_terminal = not self.adds_servers and all(os.isatty(number) for number in (0, 1, 2))
        options = ["-tt" if has_terminal else "-nT" if self.adds_servers else "-T", "-enone", "-oControlPath=none"]
        options += ["-oConnectTimeout=5"] * bool(self.context and self.context.get("nodes"))
        options += ["-oExitOnForwardFailure=yes", "-oClearAllForwardings=no", "-R", f"/tmp/{name}:{address}"]
        # The lent client stays out of PATH, where `cluster create` would take it for an installed one.
        script = (
            f'trap : INT; client=$(PATH="$PATH:/usr/local/bin:{self.client_folder}"; command -v hivemind) && '
            f'"$client" launcher /tmp/{name} {self.token} {shlex.quote(destination)}; status=$?; '
            f'[ "$client" ] || status={NOT_FOUND}; rm -rf /tmp/{name} "{self.client_folder}"; exit $status'
        )
        command = [*ssh_command(destination, *options), f"sh -c {shlex.quote(script)}"]
        self.logins.add(destination)
        # `ssh` keeps ignoring the signal, and still has the terminal for its questions.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        child = self.start(command, is_attached=True)
        for number in (signal.SIGINT, signal.SIGTERM, getattr(signal, "SIGHUP", signal.SIGTERM)):
            signal.signal(number, self.pass_on)
        while True:
            # On Windows, a signal does not interrupt a wait.
            with suppress(subprocess.TimeoutExpired):
                return child.wait(0.2 if IS_WINDOWS else None)

    def pass_on(self, number: int, _frame: object) -> None:
        if not self.control:
            sys.exit(128 + number)
        with suppress(OSError):
            self.control.frame(number)

    @property
    def client_folder(self) -> str:
        return f"$HOME/.cache/hivemind/client-{hashlib.sha256(self.token.encode()).hexdigest()[:12]}"

    def lend_client(self, destination: str) -> None:
        """A new server has no client yet, so it runs the one from the package."""
        given = [Path(text) for text in values_of("--package", self.arguments)]
        files = [
            file for path in given for file in (sorted(path.glob("hivemind[_-][0-9]*")) if path.is_dir() else [path])
        ]
        machine = subprocess.run([*ssh_command(destination, "-nT"), "uname -m"], stdout=subprocess.PIPE, check=False)
        is_arm = b"aarch64" in machine.stdout
        files = [file for file in files if file.name.endswith((".deb", ".tar.gz")) and file.is_file()]
        files = [file for file in files if is_arm == bool(re.search("arm64|aarch64", file.name))]
        if not files:
            raise Failure(
                f"{destination} has no Hivemind, and --package names no file for {'arm64' if is_arm else 'amd64'}",
                "download the package, and pass it with --package FILE",
            )
        package = max(files, key=lambda file: file.name.endswith(".tar.gz"))
        checksums = [text.lower() for text in values_of("--sha256", self.arguments)]
        if checksums and hashlib.sha256(package.read_bytes()).hexdigest() not in checksums:
            raise Failure(f"`{package}` does not have the checksum of --sha256", "download it again")
        unpack = "dpkg-deb --fsys-tarfile - | tar -xO" if package.suffix == ".deb" else "tar -xzO"
        folder = f'"{self.client_folder}"'
        script = (
            f'mkdir -p {folder} && cd {folder} && {unpack} --wildcards "*/bin/hivemind" >hivemind && chmod +x hivemind'
        )
        with package.open("rb") as file:
            command = [*ssh_command(destination, "-T"), f"sh -c {shlex.quote(f'{script} || ! rm -r {folder}')}"]
            if subprocess.run(command, stdin=file, check=False).returncode != 0:
                raise Failure(f"cannot unpack `{package}` on {destination}", "use the .tar.gz on a system without dpkg")

    def run(self, destinations: list[str]) -> int:
        with tempfile.TemporaryDirectory(prefix="hivemind-", dir=None if IS_WINDOWS else "/tmp") as folder:
            if sys.platform == "win32":
                listener = socket.create_server(("127.0.0.1", 0))
                address = f"127.0.0.1:{listener.getsockname()[1]}"
            else:
                listener, address = socket.socket(socket.AF_UNIX), f"{folder}/socket"
                listener.bind(address)
                listener.listen()
            start_thread(self.serve, listener)
            try:
                return self.run_on_first(destinations, address)
            finally:
                for child in self.children:
                    child.terminate()

    def run_on_first(self, destinations: list[str], address: str) -> int:
        for destination in destinations:
            # A login that fails has not read the command's input.
            status = self.run_on(destination, address)
            if not self.control and status == NOT_FOUND and verb_of(self.arguments)[:2] == ["cluster", "create"]:
                self.lend_client(destination)
                status = self.run_on(destination, address)
            if self.control:
                return status
            if status != SSH_FAILED and destination == destinations[-1]:
                raise Failure(f"{destination} has no Hivemind {__version__}", "install or upgrade it there", 3)
        raise Failure(
            f"cannot log in to {' or '.join(destinations)}",
            "check that `ssh` can log in, and that the server allows forwarding",
            3,
        )


def launch(arguments: list[str]) -> int:
    contexts, verb = Contexts(), verb_of(arguments)
    if contexts.run_locally(verb):
        return 0
    if verb[:2] == ["cluster", "create"] and verb[2:]:
        first = verb[2].removeprefix("ssh://")
        earlier = next((context for context in contexts.all.values() if first in destinations_of(context)), None)
        return Session(arguments, contexts, earlier).run([first])
    if verb[:1] == ["context"] and (given := values_of("--ssh", arguments)):
        return Session(arguments, contexts, None).run([given[0].removeprefix("ssh://")])
    name = [*values_of("--context", arguments), os.environ.get("HIVEMIND_CONTEXT") or contexts.current][0]
    if not name and arguments == ["--version"]:
        print(f"hivemind launcher {__version__}")
        return 0
    if not name:
        is_help = not arguments or bool({"-h", "--help", "help"} & set(arguments))
        print(
            __doc__ if is_help else f"error: no context is saved\n\n{__doc__}",
            file=sys.stdout if is_help else sys.stderr,
        )
        return 0 if is_help else 2
    context = contexts.required(name)
    is_new_context = verb[:2] in (["context", "create"], ["context", "add"])
    if is_new_context or not destinations_of(context):
        raise Failure("the launcher works only over SSH", "run: hivemind context create NAME --ssh USER@HOST", 2)
    return Session(arguments, contexts, context).run(destinations_of(context))


def main() -> None:
    try:
        sys.exit(launch(sys.argv[1:]))
    except Failure as error:
        print(f"error: {error}" + (f"\nhint: {error.hint}" if error.hint else ""), file=sys.stderr)
        sys.exit(error.status)
    except OSError as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
