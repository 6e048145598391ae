# SPDX-License-Identifier: Apache-2.0
FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
ARG TEXT
RUN mkdir /www && echo "$TEXT" >/www/index.html
CMD ["sh", "-c", "trap exit TERM; httpd -f -p 8080 -h /www & wait"]
