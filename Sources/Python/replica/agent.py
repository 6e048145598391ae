# SPDX-License-Identifier: Apache-2.0
"""One run of a replica: connect to the operator, prepare the data, then run Patroni and the backups."""

import contextlib
import sys
import time
import traceback
from collections.abc import Sequence

from . import data, failover
from .backups import Backups
from .configuration import Configuration
from .link import Link, Unreachable
from .settings import FATAL, TOOLS, Fault, is_disk_full, parameters
from .upkeep import Upkeep


def run(supervisor: int, command: Sequence[str]) -> int:
    link = Link(supervisor)
    link.report["tools"] = (TOOLS / "version").read_text().strip()
    link.start()
    try:
        configuration = Configuration(parameters(command), link.state["synchronous"])
        backups = Backups(link)
        backups.await_restore()
        try:
            data.prepare(link, configuration.given)
        except data.OtherData as fault:
            backups.await_replacement(fault)
        backups.start()
        Upkeep(link).start()
        failover.run(link, configuration)
    except SystemExit as end:
        return 1 if end.code else 0
    except Exception as error:
        if not isinstance(error, Fault):
            traceback.print_exc()
        print(f"error: {error}", file=sys.stderr)
        link.report.update(state="failed", fault=str(error)[:500])
        with contextlib.suppress(Unreachable):
            link.send()
        # Until then, `why` and `database create` show the fault.
        time.sleep(2)
        return FATAL if isinstance(error, Fault) and not is_disk_full() else 1
    return 0
