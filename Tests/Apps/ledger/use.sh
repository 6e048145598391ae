# SPDX-License-Identifier: Apache-2.0
ports=(8010 8011)
export PGUSER=postgres PGDATABASE=postgres PGPASSWORD=double-entry
fill() { sql 8010 'create table entries as select generate_series(1, 100) as cents'; }
update() { READ_FROM=standby hivemind up; }
serves() {
    local from_standby=([1]=f [2]=t)
    is "${from_standby[$1]}" sql 8011 'select pg_is_in_recovery()'
    soon is 5050 sql 8011 'select sum(cents) from entries'
}
