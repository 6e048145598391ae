# SPDX-License-Identifier: Apache-2.0
import html
import os
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

import psycopg2

TITLE = "Guestbook"
FORM = '<form method="post"><input name="message"> <button>Sign</button></form>'


def query(sql: str, *values: str) -> list[tuple[str]]:
    connection = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=3)
    with closing(connection), connection, connection.cursor() as cursor:
        cursor.execute(sql, values)
        return cursor.fetchall() if cursor.description else []


class Guestbook(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        rows = query("SELECT message FROM entries ORDER BY id DESC LIMIT 100")
        entries = "".join(f"<p>{html.escape(message)}</p>\n" for (message,) in rows)
        page = f"<h1>{TITLE}</h1>\n{FORM}\n{entries}"
        self.reply(200, "Content-Type", "text/html; charset=utf-8", page)

    def do_POST(self) -> None:
        body = self.rfile.read(min(abs(int(self.headers.get("Content-Length", 0))), 4096))
        for message in parse_qs(body.decode()).get("message", []):
            query("INSERT INTO entries (message) VALUES (%s)", message)
        self.reply(303, "Location", "/")

    def reply(self, status: int, header: str, value: str, text: str = "") -> None:
        self.send_response(status)
        self.send_header(header, value)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())


# The lock keeps two replicas from creating the table at the same time.
query("""SELECT pg_advisory_xact_lock(1);
         CREATE TABLE IF NOT EXISTS entries (id serial PRIMARY KEY, message text)""")
ThreadingHTTPServer(("", 8000), Guestbook).serve_forever()
