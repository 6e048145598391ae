# SPDX-License-Identifier: Apache-2.0
# It needs no registry: the package has a static busybox beside this file. In a checkout, copy /bin/busybox here.
FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
RUN mkdir /www && echo "Hello from Hivemind" >/www/index.html
CMD ["sh", "-c", "trap exit TERM; httpd -f -p 8080 -h /www & wait"]
