# SPDX-License-Identifier: Apache-2.0
ports=(8007)
python3 name-server.py &
trap "kill $!" EXIT
fill() { is 401 web 8007/ --no-fail -o /dev/null -w '%{http_code}'; }
serves() {
    soon is "$1" web 8007/release -u ada:engine
    is 10.207.0.200 web 8007/printer -u ada:engine
    is 10.207.0.201 web 8007/wiki -u ada:engine
}
