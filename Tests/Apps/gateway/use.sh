# SPDX-License-Identifier: Apache-2.0
ports=(8008)
calls() { inside "$1" sh -c "curl -s -m 3 $2:8000 || echo closed"; }
fill() {
    is users calls gateway user_service
    is closed calls order_service user_service
}
update() { hivemind up --profile search; }
serves() {
    local status=([1]=502 [2]=200)
    is users web 8008/users
    is orders web 8008/orders
    soon is "${status[$1]}" web 8008/search --no-fail -o /dev/null -w '%{http_code}'
}
