// SPDX-License-Identifier: Apache-2.0
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "CReplica.h"

static const struct {
    const char *name;
    const unsigned char *text;
} files[] = {
    {"__init__.py", (const unsigned char[]){
#embed "../../../../Python/replica/__init__.py"
    , 0}},
    {"__main__.py", (const unsigned char[]){
#embed "../../../../Python/replica/__main__.py"
    , 0}},
    {"agent.py", (const unsigned char[]){
#embed "../../../../Python/replica/agent.py"
    , 0}},
    {"archive.sh", (const unsigned char[]){
#embed "../../../../Python/replica/archive.sh"
    , 0}},
    {"archiver.py", (const unsigned char[]){
#embed "../../../../Python/replica/archiver.py"
    , 0}},
    {"assemble.sh", (const unsigned char[]){
#embed "../../../../Python/replica/assemble.sh"
    , 0}},
    {"backups.py", (const unsigned char[]){
#embed "../../../../Python/replica/backups.py"
    , 0}},
    {"bucket.py", (const unsigned char[]){
#embed "../../../../Python/replica/bucket.py"
    , 0}},
    {"configuration.py", (const unsigned char[]){
#embed "../../../../Python/replica/configuration.py"
    , 0}},
    {"data.py", (const unsigned char[]){
#embed "../../../../Python/replica/data.py"
    , 0}},
    {"failover.py", (const unsigned char[]){
#embed "../../../../Python/replica/failover.py"
    , 0}},
    {"health.py", (const unsigned char[]){
#embed "../../../../Python/replica/health.py"
    , 0}},
    {"link.py", (const unsigned char[]){
#embed "../../../../Python/replica/link.py"
    , 0}},
    {"migration.py", (const unsigned char[]){
#embed "../../../../Python/replica/migration.py"
    , 0}},
    {"pgbackrest.py", (const unsigned char[]){
#embed "../../../../Python/replica/pgbackrest.py"
    , 0}},
    {"proxy.py", (const unsigned char[]){
#embed "../../../../Python/replica/proxy.py"
    , 0}},
    {"push.py", (const unsigned char[]){
#embed "../../../../Python/replica/push.py"
    , 0}},
    {"recovery.py", (const unsigned char[]){
#embed "../../../../Python/replica/recovery.py"
    , 0}},
    {"relay.py", (const unsigned char[]){
#embed "../../../../Python/replica/relay.py"
    , 0}},
    {"settings.py", (const unsigned char[]){
#embed "../../../../Python/replica/settings.py"
    , 0}},
    {"store.py", (const unsigned char[]){
#embed "../../../../Python/replica/store.py"
    , 0}},
    {"supervisor.py", (const unsigned char[]){
#embed "../../../../Python/replica/supervisor.py"
    , 0}},
    {"target.py", (const unsigned char[]){
#embed "../../../../Python/replica/target.py"
    , 0}},
    {"tuning.py", (const unsigned char[]){
#embed "../../../../Python/replica/tuning.py"
    , 0}},
    {"clients.py", (const unsigned char[]){
#embed "../../../../Python/replica/clients.py"
    , 0}},
    {"collation.py", (const unsigned char[]){
#embed "../../../../Python/replica/collation.py"
    , 0}},
    {"initdb.py", (const unsigned char[]){
#embed "../../../../Python/replica/initdb.py"
    , 0}},
    {"loader.py", (const unsigned char[]){
#embed "../../../../Python/replica/loader.py"
    , 0}},
    {"rebuild.py", (const unsigned char[]){
#embed "../../../../Python/replica/rebuild.py"
    , 0}},
    {"roles.py", (const unsigned char[]){
#embed "../../../../Python/replica/roles.py"
    , 0}},
    {"script.py", (const unsigned char[]){
#embed "../../../../Python/replica/script.py"
    , 0}},
    {"server.py", (const unsigned char[]){
#embed "../../../../Python/replica/server.py"
    , 0}},
    {"upgrade.py", (const unsigned char[]){
#embed "../../../../Python/replica/upgrade.py"
    , 0}},
    {"upkeep.py", (const unsigned char[]){
#embed "../../../../Python/replica/upkeep.py"
    , 0}},
    {"wal.py", (const unsigned char[]){
#embed "../../../../Python/replica/wal.py"
    , 0}},
};

int replica_file_count(void) { return sizeof files / sizeof files[0]; }
const char *replica_file_name(int index) { return files[index].name; }
const char *replica_file_text(int index) { return (const char *)files[index].text; }
