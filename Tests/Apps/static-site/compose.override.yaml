# SPDX-License-Identifier: Apache-2.0
services:
  www:
    ports:
      - "8006:80"
