# SPDX-License-Identifier: Apache-2.0
ports=(8001)
fill() { web 8001/posts -d 'First post'; }
serves() {
    local posts=([1]='First post' [2]='First post, likes: 0')
    is "${posts[$1]}" web 8001/posts
}
