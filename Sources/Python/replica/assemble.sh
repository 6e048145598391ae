#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Writes DIRECTORY/image.tar: the tools image, from the archive of packaging/postgres-tools and the package beside this file.
#   sh assemble.sh ARCHIVE DIRECTORY ARCHITECTURE VERSION
set -eu
pinned=4.1.5-2.60.0-1 package=$(dirname "$0") tools=$2/root/.hivemind
mkdir -p "$tools/python/replica"
tar -xzf "$1" -C "$tools"
[ "$(cat "$tools/pinned")" = $pinned ] || { echo "$1 has version $(cat "$tools/pinned"), not $pinned" && exit 1; }
cp "$package"/*.py "$tools/python/replica/"
cp "$package/archive.sh" "$tools/bin/pgbackrest-archive"
echo "$4" >"$tools/version"
# The node may trust a private authority that has signed the certificate of a bucket.
: >"$tools/ca.pem"
for bundle in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem; do
    [ ! -e $bundle ] || { cat $bundle >"$tools/ca.pem" && break; }
done
cd "$2"
chmod -R u=rwx,go=rx,ug-s root
# Without times and owners, so that the same files give the same digest.
tar -C root --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -cf layer.tar .hivemind
rm -r root
sum=$(sha256sum layer.tar)
layers="{\"type\": \"layers\", \"diff_ids\": [\"sha256:${sum%% *}\"]}"
echo "{\"architecture\": \"$3\", \"os\": \"linux\", \"config\": {}, \"rootfs\": $layers}" >config.json
echo '[{"Config": "config.json", "RepoTags": ["hive.internal/postgres-tools:1"], "Layers": ["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
rm layer.tar
