# SPDX-License-Identifier: Apache-2.0
"""Builds test images from busybox and a few extra files."""
import io
import os
import shutil
import subprocess
import tarfile

from helpers.own_names import own_folder
from helpers.shared_libraries import shared_libraries

USERS = {"etc/passwd": "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/bin/sh\n",
         "etc/group": "root:x:0:\nnogroup:x:65534:\n"}


def pack(path, files, programs=()):
    """Writes a root file system as a tar archive.

    files maps paths to the text of executable files. programs of the host are copied to /, with their libraries."""
    applets = subprocess.run(["busybox", "--list"], capture_output=True, text=True, timeout=10).stdout.split()
    with tarfile.open(path, "w") as tar:
        tar.add(shutil.which("busybox"), "bin/busybox")
        for program in map(shutil.which, programs):
            tar.add(os.path.realpath(program), os.path.basename(program))
            for library in shared_libraries(program):
                tar.add(os.path.realpath(library), library)
        for applet in applets:
            if applet != "busybox":
                link = tarfile.TarInfo("bin/" + applet)
                link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                tar.addfile(link)
        folder = tarfile.TarInfo("tmp")
        folder.type, folder.mode = tarfile.DIRTYPE, 0o1777
        tar.addfile(folder)
        for name, text in {**USERS, **files}.items():
            member = tarfile.TarInfo(name)
            member.mode, member.size = 0o755, len(text)
            tar.addfile(member, io.BytesIO(text.encode()))


def make_images(lab, files, images, programs=()):
    """Imports images that share one root file system. images maps each name to its instructions (CMD, ENV, ...)."""
    folder = own_folder("boxed")
    try:
        pack(folder + "/root.tar", files, programs)
        for name, changes in images.items():
            lab.docker("import", *(a for c in changes for a in ("-c", c)), folder + "/root.tar", name)
    finally:
        shutil.rmtree(folder)
