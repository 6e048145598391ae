# SPDX-License-Identifier: Apache-2.0
ports=(8006 8016)
logged() { hivemind compose logs www | grep -c 'GET /?first'; }
fill() {
    web '8006/?first'
    soon is 1 logged
    is refused inside www sh -c 'touch /etc/new || echo refused'
}
update() { hivemind up -f compose.yaml -f compose.production.yaml; }
serves() {
    local port=${ports[$1 - 1]}
    is '<h1>Welcome</h1>' web "$port/"
    is 'h1 { color: teal }' web "$port/css/site.css"
    soon is "$host:$port" listening
}
