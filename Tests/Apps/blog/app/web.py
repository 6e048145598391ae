# SPDX-License-Identifier: Apache-2.0
import os
import psycopg2
import tinyweb

COLUMNS = {"1": "title", "2": "title || ', likes: ' || likes"}[os.environ["RELEASE"]]


def ask(statement, *values):
    with psycopg2.connect("") as db, db.cursor() as cursor:
        cursor.execute(statement, values)
        return "\n".join(row[0] for row in cursor)


tinyweb.serve(
    get=lambda path: ask(f"select {COLUMNS} from posts"),
    post=lambda path, title: ask("insert into posts values (%s) returning title", title),
)
