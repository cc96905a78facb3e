# SPDX-License-Identifier: Apache-2.0
"""Builds the /files disk of the VMs, with the packages to install and an image to run."""
import hashlib
import io
import json
import os
import shutil
import subprocess
import tarfile
from typing import Optional

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def build_package(programs: Optional[str], folder: str) -> str:
    """Builds the package. programs is an existing build directory; if it is None, the programs are built first."""
    command = [f"{TOP}/deploy/package", "--out", folder]
    if programs:
        command += ["--build", programs]
    made = subprocess.run(command, check=True, timeout=2400, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE)
    return made.stdout.split()[-1]


def next_version(deb: str, to: str, folder: str) -> None:
    """Repacks the package with a higher version number."""
    root = f"{folder}/next"
    subprocess.run(["dpkg-deb", "-R", deb, root], check=True)
    with open(f"{root}/DEBIAN/control") as f:
        lines = [line.rstrip("\n") + "+next\n" if line.startswith("Version:") else line for line in f]
    with open(f"{root}/DEBIAN/control", "w") as f:
        f.writelines(lines)
    subprocess.run(["dpkg-deb", "--root-owner-group", "-Zgzip", "-b", root, to], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(root)


def image(path: str, name: str) -> None:
    """Writes an image in the "docker save" format, with busybox and a page for its httpd."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for folder in ("bin", "etc", "tmp", "www"):
            entry = tarfile.TarInfo(folder)
            entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            tar.addfile(entry)
        tar.add(shutil.which("busybox") or "/bin/busybox", "bin/busybox")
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
    config = json.dumps({"architecture": "amd64", "os": "linux",
                         "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest]},
                         "config": {"Env": ["PATH=/bin"], "Cmd": ["httpd", "-f", "-h", "/www"]}}).encode()
    manifest = json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]).encode()
    with tarfile.open(path, "w") as tar:
        for file, data in (("manifest.json", manifest), ("config.json", config), ("layer.tar", layer.getvalue())):
            entry = tarfile.TarInfo(file)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))


def disk(deb: str, to: str, folder: str) -> None:
    """Creates the disk that every VM mounts at /files."""
    tree = f"{folder}/files"
    os.makedirs(tree)
    shutil.copy(deb, f"{tree}/swarmd.deb")
    next_version(deb, f"{tree}/next.deb", folder)
    image(f"{tree}/web.tar", "web:1")
    subprocess.run(["mke2fs", "-q", "-F", "-t", "ext4", "-O", "^has_journal", "-d", tree, to, "64M"], check=True,
                   stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)
