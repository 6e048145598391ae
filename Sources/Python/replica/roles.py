# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found,import-untyped"
"""The managed roles: the one for replication, the user's superuser, and the one for apps."""

import base64
import hashlib
import hmac
import logging
import os
import re
import urllib.parse
from collections.abc import Callable
from typing import Any

from psycopg2.extensions import encrypt_password, quote_ident

from .link import Link
from .settings import ROLE, now

log = logging.getLogger(__name__)
APP = "hivemind_app"
# Only SUPERUSER and LOGIN have an effect. pg_dumpall sets all attributes together with the password, and no ordinary
# role has this combination. So a change shows that a dump has replaced the password, and not an administrator.
ATTRIBUTES = "SUPERUSER LOGIN CREATEROLE CREATEDB REPLICATION NOBYPASSRLS"
HAS_ATTRIBUTES = "rolsuper AND rolcanlogin AND rolcreaterole AND rolcreatedb AND rolreplication AND NOT rolbypassrls"
TABLE_RIGHTS = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES"
GRANTS = f"""
    WITH foreign_object AS (SELECT classid, objid FROM pg_depend WHERE deptype = 'e'),
    schema AS (SELECT oid, nspname FROM pg_namespace WHERE nspname !~ '^pg_' AND nspname <> 'information_schema')
    SELECT format('GRANT ALL ON SCHEMA %I TO {APP}', nspname) FROM schema
        WHERE ('pg_namespace'::regclass::oid, oid) NOT IN (TABLE foreign_object)
    UNION ALL SELECT format(
        'GRANT %s %I.%I TO {APP}', CASE relkind WHEN 'S' THEN 'ALL ON SEQUENCE' ELSE '{TABLE_RIGHTS} ON' END, nspname, relname
    ) FROM pg_class JOIN schema ON schema.oid = relnamespace
        WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND ('pg_class'::regclass::oid, pg_class.oid) NOT IN (TABLE foreign_object)
"""


def set_password(cursor: Any, name: str, password: str) -> None:
    verifier = encrypt_password(password, name, cursor, "scram-sha-256" if name in (ROLE, APP) else None)
    cursor.execute(f"ALTER ROLE {quote_ident(name, cursor).replace('%', '%%')} PASSWORD %s", [verifier])


def set_superuser(cursor: Any, name: str, password: str) -> None:
    cursor.execute("SELECT FROM pg_roles WHERE rolname = %s", [name])
    if not cursor.rowcount:
        cursor.execute(f"CREATE ROLE {quote_ident(name, cursor)} {ATTRIBUTES}")
    set_password(cursor, name, password)


def declared_password(link: Link) -> str | None:
    return os.environ.get("POSTGRES_PASSWORD") or link.reply["secrets"].get("password") or None


def apply_password(cursor: Any, link: Link, is_known: bool = False) -> bool:
    """Sets the user's password when its declared value has changed, so a password that was set with SQL stays."""
    user, password = os.environ["POSTGRES_USER"], declared_password(link)
    mark = hmac.new(link.reply["secrets"]["replication"].encode(), f"{user}\0{password}".encode(), "sha256").hexdigest()
    cursor.execute("SELECT shobj_description(%s::regrole, 'pg_authid')", [ROLE])
    if not password or cursor.fetchone()[0] == mark:
        return False
    if not is_known:
        set_superuser(cursor, user, password)
    cursor.execute(f"COMMENT ON ROLE {ROLE} IS %s", [mark])
    return True


def create_app_role(cursor: Any) -> None:
    """Data without this role is from before the superuser had its `ATTRIBUTES`, so it gets them now."""
    cursor.execute("SELECT rolname FROM pg_roles WHERE rolname IN %s", [(APP, os.environ["POSTGRES_USER"])])
    names = {name for (name,) in cursor.fetchall()}
    if APP not in names:
        changes = [f"ALTER ROLE {quote_ident(name, cursor)} {ATTRIBUTES}" for name in names]
        cursor.execute("; ".join([*changes, f"CREATE ROLE {APP} LOGIN"]))


def grant_database(cursor: Any, run_shared: Callable[[str], None] | None = None) -> None:
    """Lets apps use this SQL database, and everything that the superuser creates in it later.

    It acts once for each database, so a privilege that an administrator revokes stays revoked.
    `run_shared` takes the statement that changes a catalog of the whole server.
    """
    cursor.execute("SELECT FROM pg_default_acl, aclexplode(defaclacl) WHERE grantee = %s::regrole LIMIT 1", [APP])
    if cursor.rowcount:
        return
    (run_shared or cursor.execute)(
        f"GRANT ALL ON DATABASE {quote_ident(cursor.connection.info.dbname, cursor)} TO {APP}"
    )
    cursor.execute(GRANTS)
    grants = [text for (text,) in cursor.fetchall()]
    for start in range(0, len(grants), 500):
        cursor.execute("; ".join(grants[start : start + 500]))
    later = f"ALTER DEFAULT PRIVILEGES FOR ROLE {quote_ident(os.environ['POSTGRES_USER'], cursor)} GRANT"
    kinds = (f"{TABLE_RIGHTS} ON TABLES", "ALL ON SEQUENCES", "ALL ON SCHEMAS")
    cursor.execute("; ".join(f"{later} {kind} TO {APP}" for kind in kinds))


def matches(verifier: str | None, password: str) -> bool:
    """Whether a SCRAM verifier (RFC 5803) is that of the password."""
    if not (found := re.fullmatch(r"SCRAM-SHA-256\$(\d{1,6}):([\w+/=]+)\$([\w+/=]+):.*", verifier or "")):
        return False
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(found[2]), int(found[1]))
    return hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest() == base64.b64decode(found[3])


class Roles:
    """Keeps the passwords of the managed roles on the primary, also when a dump sets others."""

    def __init__(self, link: Link) -> None:
        self.link = link
        # By role: the verifier and the password that are known to match.
        self.known: dict[str, tuple[str | None, str]] = {}
        # A dump sets one role after the other, so the superuser's turn may still come.
        self.dump_until = 0.0

    def repair(self, cursor: Any) -> None:
        secrets, user = self.link.reply["secrets"], os.environ["POSTGRES_USER"]
        create_app_role(cursor)
        if self.keep_password(cursor, ROLE, secrets["replication"]) | apply_password(cursor, self.link):
            self.dump_until = now() + 5
        if "app" in secrets and user != APP:
            self.keep_password(cursor, APP, urllib.parse.unquote(secrets["app"]))
        cursor.execute(f"SELECT FROM pg_authid WHERE rolname = %s AND NOT ({HAS_ATTRIBUTES})", [user])
        is_changed = bool(cursor.rowcount)
        if (is_changed or now() < self.dump_until) and (password := declared_password(self.link)):
            self.keep_password(cursor, user, password)
        if is_changed:
            cursor.execute(f"ALTER ROLE {quote_ident(user, cursor)} {ATTRIBUTES}")

    def keep_password(self, cursor: Any, name: str, password: str) -> bool:
        """Returns whether the role had another password."""

        def verifier() -> str | None:
            cursor.execute("SELECT rolpassword FROM pg_authid WHERE rolname = %s", [name])
            return next((row[0] for row in cursor.fetchall()), None)

        present = verifier()
        is_other = self.known.get(name) != (present, password) and not matches(present, password)
        if is_other:
            log.info("setting the managed password of role %s", name)
            # In one transaction, so that the verifier is not one that a dump has set meanwhile.
            cursor.execute("BEGIN")
            set_password(cursor, name, password)
            present = verifier()
            cursor.execute("COMMIT")
        self.known[name] = (present, password)
        return is_other
