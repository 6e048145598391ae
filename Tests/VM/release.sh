#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One command installs the signed release on a bare system, and a second runs the README's example. A Compose project with a build,
# a database and a volume standby, Docker's socket and hops work, and keep their data over a reboot.
# shellcheck source=lib/steps.sh
. /root/vm/steps.sh
export DOCKER_HOST=unix:///run/hivemind/docker.sock PATH=$PATH:/opt/docker
SECOND=198.18.0.2

wrong_signatures() {
    local name package
    for name in edited damaged; do
        mkdir -p /srv/www/$name
        ln -sf /srv/www/release/* /srv/www/$name/
    done
    rm /srv/www/edited/SHA256SUMS
    sed 1d /srv/www/release/SHA256SUMS >/srv/www/edited/SHA256SUMS
    package=$(echo /srv/www/damaged/hivemind_*_amd64.deb)
    ln -sf /srv/www/foreign/hivemind_*.deb "$package"

    remember_files
    rejects 5 'signature is wrong' run_installer "$RELEASE" "$FOREIGN"
    rejects 5 'signature is wrong' run_installer "$RELEASE" "${RELEASE%/*}/edited"
    rejects 5 'checksum mismatch' run_installer "$RELEASE" "${RELEASE%/*}/damaged"
    files_are_unchanged
}

install_node() {
    local name
    run_installer "$RELEASE" "$RELEASE"
    systemctl is-active hivemind
    hivemind status
    hivemind --version | has -F "$(release_version)"
    for name in $(package_field hivemind Recommends | tr -d ,); do
        equals installed package_field "$name" db:Status-Status
    done
}

readme_example() {
    local pid
    sed -nE 's/^(\$ )?((sudo )?hivemind up \/usr\/lib\/hivemind\/example|curl .*shop\.example\.com)/\2/p' README.md >example
    equals 2 grep -c . example
    bash -ex example
    equals 'Hello from Hivemind' domain shop.example.com
    runs shop 3
    for pid in $(pids shop); do is_confined "$pid"; done
}

hops_store() {
    run_installer "$RELEASE" "$RELEASE" hops
    hops setup
    has 'host: .*hivemind://' ~/.hops/config
    printf '%s\n' id,city,seen 1,Oslo,2026-01-01T00:00:00Z 1,Lima,2026-02-01T00:00:00Z 2,Bern,2026-01-01T00:00:00Z >users.csv
    hops fg create users --primary-key id --event-time seen --online --features id:int,city:string,seen:timestamp
    hops fg insert users --file users.csv
    hops fv create cities --feature-group users
    hops td compute cities 1
    hops_has_data
}

hops_has_data() {
    eventually 600 "the online store has the newest row" says Lima hops fv get cities --entry id=1
    hops td read cities 1 | has Oslo
    is_confined "$(pids hops)"
}

# The installed key wins over the key in another publisher's script.
foreign_upgrades() {
    local daemon
    daemon=$(systemctl show -p MainPID --value hivemind)
    remember_files
    rejects 5 'signature is wrong' run_installer "$FOREIGN" "$FOREIGN"
    rejects 1 signature hivemind cluster upgrade "$FOREIGN"
    rejects 1 signature hops update "$FOREIGN"
    sed "s|$RELEASE|$FOREIGN|" /etc/apt/sources.list.d/hivemind.list >foreign.list
    rejects 100 'not signed' apt-get update -o Dir::Etc::SourceList="$PWD/foreign.list" -o Dir::Etc::SourceParts=/dev/null \
        -o APT::Get::List-Cleanup=false
    files_are_unchanged
    equals "$daemon" systemctl show -p MainPID --value hivemind
    apt-get update --error-on=any
    apt-cache policy hivemind | has -F "$RELEASE"
}

docker_socket() {
    echo "HIVEMIND_DOCKER_SOCKET=${DOCKER_HOST#unix://}" >/etc/default/hivemind
    systemctl restart hivemind
    eventually 300 "the node is ready" curl -fsS --unix-socket /run/hivemind/hivemind.sock http://localhost/ready
    docker version
    docker load --input hello-1.0.tar
    docker run --detach --name kept --restart always --memory 64m --publish 8081:8080 --volume kept:/data hivemind/hello:1.0
    docker exec kept sh -c 'echo docker >/data/note'
    docker_has_data
}

docker_has_data() {
    eventually 600 "Docker's container answers" says 'hello 1.0' page 8081
    eventually 120 "Docker's volume has its file" equals docker docker exec kept cat /data/note
    docker ps --format '{{.Names}}' | has '^shop-web-'
    docker logs kept | has listens
    ends_with 3 docker run --rm hivemind/hello:1.0 sh -c 'exit 3'
    is_confined "$(docker inspect --format '{{.State.Pid}}' kept)"
}

# A second daemon of the installed release, in a network namespace. It also starts at boot.
second_node() {
    local token
    cat >/etc/systemd/system/second-network.service <<END
[Unit]
Before=hivemind.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip netns add second
ExecStart=ip link add lan type veth peer name lan netns second
ExecStart=ip address add 198.18.0.1/24 dev lan
ExecStart=ip link set lan up
ExecStart=ip -n second address add $SECOND/24 dev lan
ExecStart=ip -n second link set lan up
ExecStart=ip -n second link set lo up
END
    cat >/etc/systemd/system/second.service <<'END'
[Unit]
Requires=second-network.service
After=second-network.service
[Service]
Type=notify
Environment=HIVEMIND_DATA_DIR=/var/lib/second HIVEMIND_SOCKET=/run/second.sock
ExecStart=nsenter --net=/run/netns/second hivemind daemon --node-name second
ExecStopPost=hivemind admin stop-containers
TimeoutStartSec=300
KillMode=process
Delegate=yes
[Install]
WantedBy=multi-user.target
END
    systemctl enable --now second
    hivemind cluster init --advertise 198.18.0.1 >/dev/null
    # An emulated node misses heartbeats while it copies images.
    hivemind cluster set --down-after 2m
    token=$(hivemind cluster token create | grep -o 'hmj_[^ ]*')
    hivemind cluster join "$token" --advertise $SECOND --socket /run/second.sock
    nodes_are_ready
}

nodes_are_ready() { eventually 600 "two nodes are ready" equals 2 sh -c 'hivemind node ls | grep -cw ready'; }

deploy_notes() { # TEXT
    TEXT=$1 hivemind up ./notes --build --timeout 20m
    eventually 300 "the route has the new build" equals "$1" domain notes.test
}

prepare_project() {
    hivemind image import postgres.tar
    cp /usr/lib/hivemind/example/busybox notes/
    # The volume starts on the first node.
    hivemind volume create notes-files
}

compose_project() {
    deploy_notes first
    sql "CREATE TABLE notes (text text); INSERT INTO notes VALUES ('before')"
    hivemind exec notes/files -- sh -c 'echo before >/www/data/note'
    project_has_data
}

project_has_data() {
    local pid
    eventually 900 "the database has its row" equals before sql 'TABLE notes'
    eventually 300 "the database is healthy" equals healthy database_status
    eventually 120 "the web server runs on the second node" equals second task_fields notes/web node
    eventually 300 "the route leads to the second node" equals first domain notes.test
    eventually 300 "the second node reads the volume over the overlay network" equals before read_note
    for pid in $(pids notes); do is_confined "$pid"; done
}

read_note() { hivemind exec notes/web -- wget -qO- http://files:8080/data/note; }

copy_volume() { # TEXT
    hivemind exec notes/files -- sh -c "echo $1 >/www/data/copied"
    eventually 300 "a copy of the volume" hivemind volume standby notes-files --now
    hivemind volume ls
    grep -rqx "$1" /var/lib/second/volumes/.standby
}

volume_standby() { copy_volume one; }

after_reboot() {
    systemctl is-active hivemind
    nodes_are_ready
    eventually 600 "the example is back" equals 'Hello from Hivemind' domain shop.example.com
    eventually 600 "its three replicas run" runs shop 3
}

project_accepts_changes() {
    sql "INSERT INTO notes VALUES ('after')"
    deploy_notes second
    eventually 300 "the database has both rows" equals 2 sql 'SELECT count(*) FROM notes'
}

standby_takes_over() {
    copy_volume two
    hivemind volume failover notes-files --yes
    eventually 300 "the service runs on the second node" equals second task_fields notes/files node
    eventually 300 "the volume has its data" equals before read_note
    equals two hivemind exec notes/files -- cat /www/data/copied
}

case $1 in
1)
    steps bare_system serve_release wrong_signatures install_node readme_example hops_store foreign_upgrades docker_socket \
        second_node prepare_project compose_project volume_standby restart_machine
    ;;
2) steps after_reboot docker_has_data hops_has_data project_has_data project_accepts_changes standby_takes_over ;;
*) steps "$@" ;;
esac
