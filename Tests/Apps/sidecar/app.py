# SPDX-License-Identifier: Apache-2.0
import socket
import tinyweb

tinyweb.serve(get=lambda path: socket.gethostbyname(path[1:]), host="127.0.0.1")
