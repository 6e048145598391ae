# SPDX-License-Identifier: Apache-2.0
ports=(8002)
fill() {
    soon is 1 web 8002/release
    for _ in {1..9}; do web 8002/visits -d ''; done
    is closed inside lb sh -c 'timeout 3 redis-cli -h redis ping >&2 || echo closed'
}
replicas() { for _ in {1..12}; do web 8002/replica -w '\n'; done | sort -u | wc -l; }
serves() {
    soon is "$1" web 8002/release
    soon is 3 replicas
    is 9 web 8002/visits
}
