# SPDX-License-Identifier: Apache-2.0
"""The programs with the libraries of a newer and of an older Debian release. Both are downloaded from apt's mirror."""
import os
import subprocess

from helpers.empty_machines import BIN
from helpers.own_names import TOP

PROGRAMS = sorted(path.name for path in BIN.glob("swarm*"))
# Their versions in Debian 11 are no newer than those in Ubuntu 22.04 and RHEL 9.
OLD_LIBRARIES = ("libarchive13 libcurl4 liblz4-1 libmicrohttpd12 libnettle8 libnghttp2-14 libnl-3-200 libseccomp2 "
                 "libpcre2-8-0 libyaml-0-2 libzstd1 zlib1g")


def run(*argv, **options):
    done = subprocess.run(argv, text=True, timeout=1800, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
    assert done.returncode == 0, done.stdout[-4000:]
    return done.stdout


def bootstrap(suite, root, *options):
    source = run(f"{TOP}/deploy/packaging/apt-sources", suite).splitlines()[0]
    # If this machine's mirror is a snapshot, its apt has a setting for that, which mmdebstrap does not inherit.
    if setting := run("apt-config", "dump", "Acquire::Check-Valid-Until").strip():
        options += (f"--aptopt={setting}",)
    run("unshare", "--mount", "mmdebstrap", "--mode=root", "--dpkgopt=force-unsafe-io", *options, suite, root, source)


def assert_programs_start(command, **options):
    """The loader binds all symbols at the start, and any warning of it would be a further line."""
    assert "swarmd" in PROGRAMS
    for program in PROGRAMS:
        assert run(*command(program), "--version", **options) == run(BIN / program, "--version")


def test_package_installs_on_debian_testing(tmp_path):
    deb = run(f"{TOP}/deploy/package", "--build", BIN.parent, "--out", tmp_path).splitlines()[-1]
    root = tmp_path / "root"
    bootstrap("testing", root, "--variant=apt", f"--customize-hook=upload {deb} /swarmd.deb",
              '--customize-hook=chroot "$1" env -u APT_CONFIG apt-get install -y --no-install-recommends /swarmd.deb')
    assert run("chroot", root, "dpkg-query", "-Wf", "${Status}", "swarmd") == "install ok installed"
    assert_programs_start(lambda program: ["chroot", root, f"/usr/bin/{program}"])


def test_programs_start_with_the_libraries_of_debian_11(tmp_path):
    """glibc and OpenSSL 3 remain this machine's. tests/unit/test_libraries.py checks their symbol versions."""
    root = tmp_path / "root"
    bootstrap("bullseye", root, "--variant=extract", f"--include={OLD_LIBRARIES}")
    folders = [*root.glob("lib/*-linux-gnu"), *root.glob("usr/lib/*-linux-gnu")]
    glibc = {os.path.basename(file) for file in run("dpkg-query", "-L", "libc6").split()}
    for file in [file for folder in folders for file in folder.glob("*.so*") if file.name in glibc]:
        file.unlink(missing_ok=True)
    env = dict(os.environ, LD_LIBRARY_PATH=":".join(map(str, folders)))
    assert f"libcurl.so.4 => {root}/" in run("ldd", BIN / "swarm-registry", env=env)
    assert_programs_start(lambda program: [BIN / program], env=env)
