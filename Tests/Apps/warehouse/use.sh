# SPDX-License-Identifier: Apache-2.0
ports=(8004)
export PGUSER=postgres PGDATABASE=warehouse PGPASSWORD=$(<db_password.txt)
fill() {
    sql 8004 "insert into stock select 'item ' || n, n from generate_series(1, 1000) n"
    is 256M inside postgres sh -c 'df -h --output=size /dev/shm | tail -n 1 | tr -d " "'
    hivemind compose run --rm -T dump >dump.sql
    is 1000 grep -c '^item ' dump.sql
}
serves() {
    is "$1MB" sql 8004 'show work_mem'
    is 500500 sql 8004 'select sum(amount) from stock'
}
