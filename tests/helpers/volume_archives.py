# SPDX-License-Identifier: Apache-2.0
"""Volumes with known contents, and their archives."""
import errno
import hashlib
import io
import os
import pathlib
import stat
import struct
import tarfile

FOLLOWER, WORKER = 2, 3
TAR = ["tar", "--xattrs", "--xattrs-include=*", "--acls", "--numeric-owner"]


def directory(lab, name, node=WORKER):
    return pathlib.Path(lab.api("GET", f"/volumes/{name}", node=node)["Mountpoint"])


def create(lab, name, node=WORKER, **files):
    lab.api("POST", "/volumes/create", {"Name": name}, node=node)
    top = directory(lab, name, node)
    for file, data in files.items():
        (top / file).write_bytes(data)
    return top


def archive(**files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, data in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def acl(user):
    """user::rwx, user:USER:r-x, group::r--, mask::r-x, other::---"""
    entries = [(1, 7, -1), (2, 5, user), (4, 4, -1), (16, 5, -1), (32, 0, -1)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries)


def fill(top):
    """Creates one of everything that an archive must preserve."""
    deep = top / ("d" * 200) / ("e" * 200)
    deep.mkdir(parents=True)
    for name in (b"new\nline", b"\xff\xfe latin", "e\u0301 \u00e9".encode(), b"-'\"\\*", b".wh.kept", b"n" * 255):
        (top / os.fsdecode(name)).write_bytes(name)
        (deep / os.fsdecode(name)).write_bytes(name)
    (top / "empty").touch()
    (top / "random").write_bytes(os.urandom(300001))
    for path, parts, size in (("holes", (8192, 3 << 20), 5 << 20), ("tail", (1 << 20,), 0), ("void", (), 1 << 20)):
        with open(deep / path, "wb") as f:
            f.truncate(size)
            for offset in parts:
                os.pwrite(f.fileno(), b"data" * 300, offset)
    os.link(deep / "holes", top / "link")
    os.symlink("/etc/passwd", top / "absolute")
    os.symlink(b"\xff" + b"t" * 200, os.fsencode(top / "dangling"))
    os.mkfifo(top / "fifo")
    os.link(top / "fifo", top / "fifo2")
    os.mknod(top / "null", stat.S_IFCHR | 0o640, os.makedev(1, 3))
    (top / "shared").mkdir()
    (top / "shared/without-acl").touch()
    os.setxattr(top / "shared", "system.posix_acl_default", acl(1234))
    os.setxattr(top / "empty", "system.posix_acl_access", acl(4321))
    os.setxattr(top / "shared", "trusted.overlay.opaque", b"y")
    for name, value in (("user.a=b%3D c\u00e9", b"\0\n\xff"), ("user.empty", b"")):
        os.setxattr(top / "random", name, value)
    for path, owner, mode in ((top, 999, 0o700), (top / "random", 3000000, 0o6755), (top / "shared", 7, 0o3770)):
        os.chown(path, owner, owner + 1)
        os.chmod(path, mode)
    os.setxattr(top / "random", "security.capability", struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0))
    os.lchown(top / "absolute", 5, 6)
    os.utime(top / "empty", ns=(0, -86400 * 10**9))
    os.utime(top / "shared", ns=(0, 9 * 10**18 + 123))


def holes(path):
    found, at = [], 0
    with open(path, "rb") as f:
        try:
            while True:
                found.append(os.lseek(f.fileno(), at, os.SEEK_DATA))
                at = os.lseek(f.fileno(), found[-1], os.SEEK_HOLE)
                found.append(at)
        except OSError as e:
            assert e.errno == errno.ENXIO
    return found


def snapshot(top):
    files, inodes = {}, {}
    for path in sorted([top, *top.rglob("*")]):
        name, st = str(path.relative_to(top)), path.lstat()
        xattrs = {x: os.getxattr(path, x, follow_symlinks=False) for x in os.listxattr(path, follow_symlinks=False)}
        files[name] = [st.st_mode, st.st_uid, st.st_gid, st.st_mtime_ns, st.st_rdev, xattrs,
                       inodes.setdefault(st.st_ino, name), path.is_symlink() and os.readlink(path),
                       stat.S_ISREG(st.st_mode) and (hashlib.sha256(path.read_bytes()).hexdigest(), holes(path))]
    return files
