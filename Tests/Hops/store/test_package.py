# SPDX-License-Identifier: Apache-2.0
"""The package of hops, made of the program that the other tests run."""

import gzip
import os
import subprocess

from support import BUILD, CHECKOUT, HopsTest


class PackageTest(HopsTest):
    def sh(self, script, *arguments, **environment):
        command = ["sh", "-ec", script, "sh", *arguments]
        options = {"cwd": self.directory, "env": os.environ | environment, "timeout": 900}
        result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def use(self, program):
        """Runs the program where it can find no other DuckDB."""
        script = """
            run() { env -i HOME="$PWD" PATH=/nonexistent "$program" "$@"; }
            program=$1
            run fg create g --primary-key id --features id:int >&2
            echo '{"id": 7}' | run fg insert g >&2
            run fg preview g
        """
        self.assertEqual(self.sh(script, program).split(), ["id", "--", "7"])


class InstallTest(PackageTest):
    def test_an_installation_works_alone_and_leaves_another_hops_alone(self):
        prefix = self.directory / "my prefix"
        (prefix / "bin").mkdir(parents=True)
        other = self.write("my prefix/bin/hops", "#!/bin/sh\necho other\n")
        other.chmod(0o755)
        said = self.sh('"$1" "$2" --install', CHECKOUT / "packaging/hops/build", BUILD, PREFIX=str(prefix))
        self.assertIn("another program", said)
        self.use(prefix / "bin/hivemind-hops")
        manual = gzip.decompress((prefix / "share/man/man1/hivemind-hops.1.gz").read_bytes())
        self.assertIn(b".SS hops model register", manual)
        self.assertNotIn(b"session", b"".join(line for line in manual.splitlines() if line.startswith(b".SS ")))

        link = prefix / "lib/hivemind-hops/link"
        self.sh('"$1" remove "$2"', link, prefix / "bin")
        self.assertEqual(self.sh('"$1"', other), "other\n")
        # Nor does the link hide a program that is elsewhere in PATH.
        other.rename(self.directory / "hops")
        self.sh('"$1" add "$2"', link, prefix / "bin", PATH=f"/usr/bin:/bin:{self.directory}")
        self.assertFalse(other.is_symlink())
        self.sh(
            'mkdir tools; ln -s /bin/sh /bin/ln /bin/readlink tools; PATH=tools "$1" add "$2"', link, prefix / "bin"
        )
        self.assertEqual(self.sh('"$1" --version', other), self.hops("--version"))

    def test_the_programs_of_hivemind_have_no_code_of_hops(self):
        def has_hops(program):
            return self.sh('grep -caF HopsModel "$1" || true', BUILD / program) != "0\n"

        self.assertEqual([*filter(has_hops, ["hivemind", "hivemindd", "hivemind-log", "hops"])], ["hops"])
