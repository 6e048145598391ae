// SPDX-License-Identifier: Apache-2.0
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "CReplica.h"

typedef const unsigned char Text[];

static const struct {
    const char *name;
    const unsigned char *text;
} files[] = {
    {"__init__.py", (Text){
#embed "../../../../Python/replica/__init__.py"
    , 0}},
    {"__main__.py", (Text){
#embed "../../../../Python/replica/__main__.py"
    , 0}},
    {"agent.py", (Text){
#embed "../../../../Python/replica/agent.py"
    , 0}},
    {"archive.sh", (Text){
#embed "../../../../Python/replica/archive.sh"
    , 0}},
    {"archiver.py", (Text){
#embed "../../../../Python/replica/archiver.py"
    , 0}},
    {"assemble.sh", (Text){
#embed "../../../../Python/replica/assemble.sh"
    , 0}},
    {"backups.py", (Text){
#embed "../../../../Python/replica/backups.py"
    , 0}},
    {"bucket.py", (Text){
#embed "../../../../Python/replica/bucket.py"
    , 0}},
    {"configuration.py", (Text){
#embed "../../../../Python/replica/configuration.py"
    , 0}},
    {"data.py", (Text){
#embed "../../../../Python/replica/data.py"
    , 0}},
    {"failover.py", (Text){
#embed "../../../../Python/replica/failover.py"
    , 0}},
    {"health.py", (Text){
#embed "../../../../Python/replica/health.py"
    , 0}},
    {"link.py", (Text){
#embed "../../../../Python/replica/link.py"
    , 0}},
    {"migration.py", (Text){
#embed "../../../../Python/replica/migration.py"
    , 0}},
    {"pgbackrest.py", (Text){
#embed "../../../../Python/replica/pgbackrest.py"
    , 0}},
    {"proxy.py", (Text){
#embed "../../../../Python/replica/proxy.py"
    , 0}},
    {"push.py", (Text){
#embed "../../../../Python/replica/push.py"
    , 0}},
    {"recovery.py", (Text){
#embed "../../../../Python/replica/recovery.py"
    , 0}},
    {"relay.py", (Text){
#embed "../../../../Python/replica/relay.py"
    , 0}},
    {"settings.py", (Text){
#embed "../../../../Python/replica/settings.py"
    , 0}},
    {"store.py", (Text){
#embed "../../../../Python/replica/store.py"
    , 0}},
    {"supervisor.py", (Text){
#embed "../../../../Python/replica/supervisor.py"
    , 0}},
    {"target.py", (Text){
#embed "../../../../Python/replica/target.py"
    , 0}},
    {"tuning.py", (Text){
#embed "../../../../Python/replica/tuning.py"
    , 0}},
    {"clients.py", (Text){
#embed "../../../../Python/replica/clients.py"
    , 0}},
    {"collation.py", (Text){
#embed "../../../../Python/replica/collation.py"
    , 0}},
    {"initdb.py", (Text){
#embed "../../../../Python/replica/initdb.py"
    , 0}},
    {"loader.py", (Text){
#embed "../../../../Python/replica/loader.py"
    , 0}},
    {"rebuild.py", (Text){
#embed "../../../../Python/replica/rebuild.py"
    , 0}},
    {"roles.py", (Text){
#embed "../../../../Python/replica/roles.py"
    , 0}},
    {"script.py", (Text){
#embed "../../../../Python/replica/script.py"
    , 0}},
    {"server.py", (Text){
#embed "../../../../Python/replica/server.py"
    , 0}},
    {"upgrade.py", (Text){
#embed "../../../../Python/replica/upgrade.py"
    , 0}},
    {"upkeep.py", (Text){
#embed "../../../../Python/replica/upkeep.py"
    , 0}},
    {"wal.py", (Text){
#embed "../../../../Python/replica/wal.py"
    , 0}},
};

int replica_file_count(void) { return sizeof files / sizeof files[0]; }
const char *replica_file_name(int index) { return files[index].name; }
const char *replica_file_text(int index) { return (const char *)files[index].text; }
