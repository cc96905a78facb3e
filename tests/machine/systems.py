# SPDX-License-Identifier: Apache-2.0
"""The operating systems that a VM can run, and the cache of their base disks."""
import fcntl
import glob
import hashlib
import os
import shutil
import subprocess
from dataclasses import dataclass
from typing import Optional

HERE = os.path.dirname(os.path.abspath(__file__))
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "swarm-machine")


@dataclass(frozen=True)
class System:
    name: str
    codename: str
    arch: str
    qemu: tuple[str, ...]  # the program and the options that select the hardware
    console: str
    installed: tuple[str, ...] = ()  # besides the dependencies of our package
    available: tuple[str, ...] = ()  # in the VM's local apt archive
    docker: str = ""  # the Debian package from which the Docker CLI is taken


# Westmere has AES-NI, but neither AVX nor 5-level paging, which are slow to emulate.
PC = ("qemu-system-x86_64", "-machine", "q35", "-cpu", "Westmere,+rdrand")
# Debian 13 uses pointer authentication, which is very slow to emulate. This CPU does not have it, but has AES.
ARM_CPU = "cortex-a72"
# What the package is expected to need, so that the disk can be built before it. If that differs, the disk is rebuilt.
DEPENDS = ("libarchive13", "libc6", "libcurl4", "liblz4-1", "libmicrohttpd12", "libnettle8", "libnghttp2-14",
           "libnl-3-200", "libpcre2-8-0", "libseccomp2", "libssl3", "libyaml-0-2", "libzstd1", "systemd", "zlib1g")
RECOMMENDS = ("apparmor", "ca-certificates", "iproute2", "nftables", "tzdata")
# Unit tests need these as shared libraries.
STATIC_IN_PACKAGE = ("libdeflate0", "libjansson4", "libprotobuf-c1", "libsodium23", "libsqlite3-0")
TOOLS = ("curl", "drbd-utils", "e2fsprogs", "openssh-server", "ufw")
FOR_CASES = ("nfs-kernel-server", "socat", "swarm")
FOR_LAB_TESTS = ("curl", "gcc", "iptables", "libc6-dev", "libcmocka0", "nftables", "python3-cryptography",
                 "python3-pytest")

DEBIAN_12 = System("debian12", "bookworm", "amd64", PC, "ttyS0", TOOLS, FOR_CASES, "docker.io")
DEBIAN_13 = System("debian13", "trixie", "amd64", PC, "ttyS0", TOOLS, FOR_CASES, "docker-cli")
# Debian's testing is the nearest system to Ubuntu 26.04 that a Debian mirror has.
FORKY = System("forky", "forky", "amd64", PC, "ttyS0", (*TOOLS, "rust-coreutils", "sudo", "sudo-rs"), (), "docker-cli")
DEBIAN_12_LAB = System("lab12", "bookworm", "amd64", PC, "ttyS0", FOR_LAB_TESTS, (), "docker.io")
DEBIAN_13_LAB = System("lab", "trixie", "amd64", PC, "ttyS0", FOR_LAB_TESTS, (), "docker-cli")
LXC_HOST = System("lxc", "trixie", "amd64", PC, "ttyS0", ("apparmor", "curl", "lxc", "lxcfs", "uidmap"))
ARM64 = System("arm64", "trixie", "arm64", ("qemu-system-aarch64", "-machine", "virt", "-cpu", ARM_CPU), "ttyAMA0")


def needed_by(deb: str, *fields: str) -> list[str]:
    """Returns the names of the packages in the given fields of a package; of alternatives, the first."""
    wanted = ",".join(f"${{{field}}}" for field in fields)
    text = subprocess.run(["dpkg-deb", "--show", f"--showformat={wanted}", deb], check=True, capture_output=True,
                          text=True).stdout
    return sorted({entry.split()[0] for entry in text.split(",") if entry.strip()})


def cache_key(arguments: list[str]) -> str:
    """Returns a hash of the scripts that build a base disk and of their arguments."""
    digest = hashlib.sha256("\n".join(arguments).encode())
    for name in ("image", "archive", "guest/init", "guest/shell", "guest/test-shell.service"):
        with open(f"{HERE}/{name}", "rb") as f:
            digest.update(f.read())
    return digest.hexdigest()[:16]


def base(system: System, deb: Optional[str]) -> str:
    """Returns the directory with the base disk, kernel and ramdisk. Builds them if they are not cached.

    What the package needs is installed on the base disk, because that would take minutes in an emulated VM. The arm64
    disk is itself built under emulation, so it does without the recommended packages."""
    if deb is None:
        needed = [*DEPENDS, *RECOMMENDS]
    else:
        needed = needed_by(deb, "Depends") if system is ARM64 else needed_by(deb, "Depends", "Recommends")
    if system is not FORKY:  # which has other versions of these libraries, and no case that needs them
        needed += STATIC_IN_PACKAGE
    needed = sorted(set(needed))
    arguments = [system.codename, system.arch, " ".join([*needed, *system.installed]), system.docker, *system.available]
    folder = f"{CACHE}/{system.name}-{cache_key(arguments)}"
    os.makedirs(CACHE, exist_ok=True)
    with open(f"{CACHE}/{system.name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another run may be building it
        if deb is None and (cached := glob.glob(f"{CACHE}/{system.name}-{'?' * 16}")):
            return cached[0]  # only the package can tell whether it is outdated
        if not os.path.exists(folder):
            for old in glob.glob(f"{CACHE}/{system.name}-*"):  # outdated disks and leftovers of interrupted runs
                shutil.rmtree(old, ignore_errors=True)
            print(f"making the base disk for {system.name}, once", flush=True)
            os.mkdir(folder + ".part")
            # The mount namespace ensures that no mounts outlive the script, so the directory is safe to delete.
            subprocess.run(["unshare", "--mount", f"{HERE}/image", folder + ".part", *arguments], check=True,
                           timeout=3000, stdin=subprocess.DEVNULL, env=dict(os.environ, QEMU_CPU=ARM_CPU))
            os.rename(folder + ".part", folder)
    return folder
