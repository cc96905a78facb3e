# SPDX-License-Identifier: Apache-2.0
"""Builds the /files disk of the VMs, with the packages to install and an image to run."""
import hashlib
import io
import json
import os
import shutil
import subprocess
import tarfile
import tempfile
from typing import Optional

from helpers.earlier import OPTIONS, PREVIOUS, cached_release

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def run(*command: str) -> str:
    return subprocess.run(command, check=True, timeout=2400, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE).stdout


class Packages:
    """The packages under test. One that was not given is built when a case first needs it."""

    def __init__(self, given: list[str], programs: Optional[str], earlier: Optional[str], folder: str) -> None:
        """given: packages of any architecture. programs: a build directory to make the amd64 package from."""
        self.by_arch = {architecture(deb): os.path.abspath(deb) for deb in given}
        self.programs, self.earlier_deb, self.folder = programs, earlier, folder

    def current(self, arch: str) -> str:
        if arch not in self.by_arch:
            build = ["--build", self.programs] if self.programs and arch == "amd64" else []
            self.by_arch[arch] = run(f"{TOP}/deploy/package", "--arch", arch, "--out", self.folder, *build).split()[-1]
        return self.by_arch[arch]

    def client(self) -> str:
        """Builds the static client for amd64."""
        build = self.programs or f"{TOP}/build/package"
        if not os.path.exists(f"{build}/build.ninja"):
            run("cmake", "-S", TOP, "-B", build, "-G", "Ninja", "-DBUILD_TESTING=OFF")
        run("ninja", "-C", build, "swarm-static")
        return f"{build}/static/swarm"

    def earlier(self) -> str:
        """Returns the amd64 package of the previous release."""
        if not self.earlier_deb:
            source = self._build(PREVIOUS)
            self.earlier_deb = run(f"{source}/deploy/package", "--build", f"{source}/build").split()[-1]
        return self.earlier_deb

    def with_earlier_programs(self, commit: str = PREVIOUS) -> str:
        """Returns today's amd64 package with an earlier release's version and programs, which are cached."""
        programs, deb = cached_release(commit), f"{self.folder}/{commit}.deb"
        version = run(f"{programs}/swarmd", "--config", "/dev/null", "--version").split()[1]
        with tempfile.TemporaryDirectory(dir=self.folder) as folder:
            root = f"{folder}/root"
            run("dpkg-deb", "-R", self.current("amd64"), root)
            shutil.copytree(programs, f"{root}/usr/bin", dirs_exist_ok=True)
            run("sed", "-i", f"s/^Version:.*/Version: {version}/", f"{root}/DEBIAN/control")
            run("dpkg-deb", "--root-owner-group", "-Znone", "-b", root, deb)
        return deb

    def _build(self, commit: str) -> str:
        """Builds the programs of a commit in the directory "build" of a new clone, and returns the clone."""
        source = f"{self.folder}/{commit}"
        run("git", "-c", "safe.directory=*", "clone", "--quiet", "--shared", "--no-checkout", TOP, source)
        run("git", "-C", source, "checkout", "--quiet", commit)
        run("cmake", "-S", source, "-B", f"{source}/build", *OPTIONS, "-DCMAKE_INSTALL_PREFIX=/usr")
        run("env", f"CCACHE_BASEDIR={source}", "CCACHE_NOHASHDIR=1", "ninja", "-C", f"{source}/build")
        return source


def architecture(deb: str) -> str:
    return run("dpkg-deb", "-f", deb, "Architecture").strip()


def next_version(deb: str, to: str, folder: str) -> None:
    """Repacks the package with a higher version number."""
    root = f"{folder}/next"
    subprocess.run(["dpkg-deb", "-R", deb, root], check=True)
    with open(f"{root}/DEBIAN/control") as f:
        lines = [line.rstrip("\n") + "+next\n" if line.startswith("Version:") else line for line in f]
    with open(f"{root}/DEBIAN/control", "w") as f:
        f.writelines(lines)
    subprocess.run(["dpkg-deb", "--root-owner-group", "-Znone", "-b", root, to], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(root)


def image(path: str, name: str, busybox: str, arch: str) -> None:
    """Writes an image in the "docker save" format, with busybox and a page for its httpd."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for folder in ("bin", "etc", "tmp", "www"):
            entry = tarfile.TarInfo(folder)
            entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            tar.addfile(entry)
        tar.add(busybox, "bin/busybox")
        for applet in subprocess.run(["busybox", "--list"], check=True, capture_output=True, text=True).stdout.split():
            if applet != "busybox":
                entry = tarfile.TarInfo("bin/" + applet)
                entry.type, entry.linkname = tarfile.SYMTYPE, "busybox"
                tar.addfile(entry)
        for file, text in (("www/index.html", "hello\n"), ("etc/passwd", "root:x:0:0::/:/bin/sh\n")):
            entry = tarfile.TarInfo(file)
            entry.size = len(text)
            tar.addfile(entry, io.BytesIO(text.encode()))
    digest = hashlib.sha256(layer.getvalue()).hexdigest()
    config = json.dumps({"architecture": arch, "os": "linux",
                         "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest]},
                         "config": {"Env": ["PATH=/bin"], "Cmd": ["httpd", "-f", "-h", "/www"]}}).encode()
    manifest = json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]).encode()
    with tarfile.open(path, "w") as tar:
        for file, data in (("manifest.json", manifest), ("config.json", config), ("layer.tar", layer.getvalue())):
            entry = tarfile.TarInfo(file)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))


def disk(deb: str, busybox: str, more: dict[str, str], folder: str) -> str:
    """Creates a disk for /files in folder and returns its path. busybox must be for the package's architecture.

    A directory in "more" must be on the file system of folder."""
    tree = tempfile.mkdtemp(prefix="files-", dir=folder)
    os.chmod(tree, 0o755)
    for name, path in {"swarmd.deb": deb, **more}.items():
        os.makedirs(os.path.dirname(f"{tree}/{name}"), exist_ok=True)
        if os.path.isdir(path):
            run("cp", "--archive", "--link", path, f"{tree}/{name}")
        else:
            shutil.copy(path, f"{tree}/{name}")
    next_version(deb, f"{tree}/next.deb", folder)
    image(f"{tree}/web.tar", "web:1", busybox, architecture(deb))
    run("mke2fs", "-q", "-F", "-t", "ext4", "-O", "^has_journal", "-d", tree, f"{tree}.img", "1G")
    shutil.rmtree(tree)
    return f"{tree}.img"
