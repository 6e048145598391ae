#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node of the previous release with a running app upgrades, once with the installer and once with its own `cluster upgrade`.
# The containers keep running, and the app keeps its volume, secret, port and domain.
# shellcheck source=lib/steps.sh
. /root/vm/steps.sh

install_old() {
    apt-get install -qy --no-install-recommends ./previous.deb haproxy </dev/null
    hash -r
    hivemind --version | has -F "$(dpkg-deb -f previous.deb Version)"
    hivemind image import hello-1.0.tar
    hivemind image import hello-1.1.tar
    printf sesame | hivemind secret set key
    hivemind app deploy web --image hivemind/hello:1.0 --port 8080:8080 --volume data:/data --secret key
    hivemind route add web.test --app web --port 8080
    hivemind exec web -- sh -c 'echo kept >/data/note'
    pids web >before
    app_has_data 1.0
}

app_has_data() { # TAG
    eventually 600 "the port answers" says "hello $1" page 8080
    eventually 300 "the domain answers" says "hello $1" domain web.test
    eventually 300 "the volume has its file" equals kept hivemind exec web -- cat /data/note
    equals sesame hivemind exec web -- cat /run/secrets/key
    is_confined "$(pids web)"
}

is_upgraded() {
    local version
    version=$(release_version)
    equals "$version" package_field hivemind Version
    equals installed package_field hivemind db:Status-Status
    eventually 120 "the daemon has the new version" says "$version" hivemind node ls -o wide
    equals /usr/bin/hivemindd readlink "/proc/$(systemctl show -p MainPID --value hivemind)/exe"
    runs_as web "$(<before)"
    app_has_data 1.0
}

# Sends requests to the app during the command. None may fail.
without_downtime() { # COMMAND...
    while sleep 1; do page 8080 >/dev/null && echo ok || echo failed; done >requests &
    client=$!
    trap 'kill "$client"' EXIT
    "$@"
    trap - EXIT
    kill "$client"
    sort requests | uniq -c
    equals ok sort -u requests
}

upgrade_with_installer() {
    remember_files
    rejects 5 'signature is wrong' run_installer "$RELEASE" "$FOREIGN"
    files_are_unchanged
    without_downtime run_installer "$RELEASE" "$RELEASE"
    is_upgraded
}

remove_node() {
    echo 'hivemind hivemind/purge-data boolean true' | debconf-set-selections
    apt-get purge -qy hivemind </dev/null
    rm -f /etc/apt/sources.list.d/hivemind.list /etc/apt/keyrings/hivemind.gpg /etc/hivemind/release-url
    [[ ! -e /var/lib/hivemind ]]
}

start_cluster() { hivemind cluster init --advertise 10.0.2.15 >/dev/null; }

upgrade_with_old_cli() {
    local package
    package=$(echo /srv/www/release/hivemind_*_amd64.deb)
    without_downtime hivemind cluster upgrade "$package" --timeout 10m
    is_upgraded
}

update_app() {
    hivemind app update web --image hivemind/hello:1.1
    app_has_data 1.1
}

roll_back_after_reboot() {
    app_has_data 1.1
    hivemind app rollback web
    app_has_data 1.0
}

case $1 in
1)
    steps bare_system serve_release install_old upgrade_with_installer remove_node install_old start_cluster upgrade_with_old_cli \
        update_app restart_machine
    ;;
2) steps roll_back_after_reboot ;;
*) steps "$@" ;;
esac
