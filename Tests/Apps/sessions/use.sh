# SPDX-License-Identifier: Apache-2.0
ports=(8005 8015)
export REDISCLI_AUTH=biscuit
fill() {
    is OK redis 8005 set session:1 ada
    is 1024 inside primary cat /proc/sys/net/core/somaxconn
    is 10032 inside primary sh -c 'ulimit -n'
}
serves() {
    is $'timeout\n'"${1}00" redis 8005 config get timeout
    is ada redis 8005 get session:1
    is OK redis 8005 set seen "$1 $host"
    soon is "$1 $host" redis 8015 get seen
}
