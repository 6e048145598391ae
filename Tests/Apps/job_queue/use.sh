# SPDX-License-Identifier: Apache-2.0
ports=(8003)
job=10
fill() {
    web 8003/jobs -d 7
    is 1000 inside queue_worker id -u
    is init inside queue_worker sh -c 'grep -q python /proc/1/comm || echo init'
}
serves() {
    job=$((job + 1))
    web 8003/jobs -d $job
    soon is "$((job * job)) by release $1" web 8003/$job
    is '49 by release 1' web 8003/7
}
