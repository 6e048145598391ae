# SPDX-License-Identifier: Apache-2.0
"""The commands of a replica's containers. Each imports only what it needs, because the supervisor should stay small."""

import os
import sys


def install(target: str) -> None:
    """Copies the tools into the directory that the task's containers share, so that they survive a power cut."""
    import shutil

    from .settings import TOOLS, flush

    if os.path.exists(f"{target}/complete"):
        return
    shutil.copytree(TOOLS, target, dirs_exist_ok=True)
    for directory, _, names in os.walk(target):
        for name in [*names, "."]:
            flush(f"{directory}/{name}")
    os.mkdir(f"{target}/complete")


def main(command: str, *words: str) -> None:
    if command == "install":
        install(*words)
    elif command == "run":
        from .supervisor import supervise

        sys.exit(supervise(words))
    elif command == "agent":
        from .agent import run

        # Threads that wait for PostgreSQL or a bucket must not delay the exit.
        os._exit(run(int(words[0]), words[1:]))
    elif command == "archive":
        from .backups import archive_all

        archive_all(*words)
    elif command == "push":
        from .push import await_archive

        sys.exit(await_archive(os.path.basename(words[0]), None))
    elif command == "wal":
        from .migration import fetch

        fetch(*words)
    elif command == "psql":
        from . import clients

        clients.shell(*words)
    elif command == "export":
        from . import clients

        clients.export(*words)
    elif command == "import":
        from . import loader

        loader.main(*words)
    elif command == "upgrade":
        from . import rebuild

        rebuild.main(*words)
    else:
        sys.exit(f"unknown command {command}")


if __name__ == "__main__":
    main(*sys.argv[1:])
