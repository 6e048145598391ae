# SPDX-License-Identifier: Apache-2.0
ports=(8009)
fill() {
    seq 500000 >numbers.txt
    web 8009/upload/numbers.txt --data-binary @numbers.txt
    is refused inside files sh -c 'touch /srv/new || echo refused'
}
serves() {
    is "$1" web 8009/release
    web 8009/files/numbers.txt | cmp - numbers.txt
}
