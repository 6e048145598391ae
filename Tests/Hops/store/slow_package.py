# SPDX-License-Identifier: Apache-2.0
"""The archive and the Debian package of hops."""

from support import BUILD, CHECKOUT

from store.test_package import PackageTest

# dpkg works on a private overlay of this machine's root.
DPKG = r"""
    mkdir overlay && mount -t tmpfs none overlay && cd overlay
    mkdir upper work root
    mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
    mount -t tmpfs none root/usr/local
    mount -t proc none root/proc
    mount --rbind /dev root/dev
    cp "$1" root/hops.deb
    inside() { chroot root env -i HOME=/tmp/hops-home PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
    step() { inside dpkg "$@" >&2; inside sh -c 'hops --version || echo none' 2>/dev/null; }
    inside dpkg --remove hivemind-hops >&2
    step --install /hops.deb
    step --install /hops.deb
    inside hops fg create g --primary-key id >&2
    inside hops fg insert g --generate 3 >&2
    step --purge hivemind-hops
    printf '#!/bin/sh\necho other\n' >root/usr/bin/hops && chmod +x root/usr/bin/hops
    step --install /hops.deb
    inside hivemind-hops --version
    step --purge hivemind-hops
"""


class ReleaseTest(PackageTest):
    def test_the_archive_and_the_debian_package_install_upgrade_and_uninstall(self):
        build = CHECKOUT / "packaging/hops/build"
        archive, package = self.sh('"$1" "$2" --quick', build, BUILD, PACKAGE_DIR="out").splitlines()
        self.sh('cd out && sha256sum --check "$1.sha256" "$2.sha256"', archive, package)
        prefix = self.directory / "prefix"
        self.sh('tar -xzf "$1"; hivemind-hops-*/install.sh; hivemind-hops-*/install.sh', archive, PREFIX=str(prefix))
        self.use(prefix / "bin/hivemind-hops")
        self.sh("hivemind-hops-*/install.sh --uninstall", PREFIX=str(prefix))
        self.assertEqual([path for path in prefix.rglob("*") if not path.is_dir()], [])

        version = self.hops("--version").strip()
        lines = self.sh('unshare --mount --net sh -ec "$1" sh "$2"', DPKG, package).splitlines()
        self.assertEqual(lines, [version, version, "none", "other", version, "other"])
