# SPDX-License-Identifier: Apache-2.0
import os
import psycopg2

with psycopg2.connect("") as db:
    db.cursor().execute("create table if not exists posts (title text)")
    if os.environ["RELEASE"] == "2":
        db.cursor().execute("alter table posts add column likes int default 0")
