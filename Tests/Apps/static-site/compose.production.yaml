# SPDX-License-Identifier: Apache-2.0
services:
  www:
    ports:
      - "8016:80"
    deploy:
      replicas: 2
