# SPDX-License-Identifier: Apache-2.0
"""A machine of its own for one run of a guest script: Debian's cloud kernel under QEMU's software
emulation, a root made of this machine's own files. No network device, no disk but a scratch file.

The kernel package is fetched with apt and unpacked into a cache; nothing is installed for it."""
import contextlib
import glob
import os
import re
import shutil
import subprocess
import tempfile

from helpers.shared_libraries import shared_libraries

CACHE = os.environ.get("SWARM_VM_CACHE", "/var/cache/swarm-vm")
MODULES = ("fs/overlayfs", "net", "lib", "crypto", "drivers/net/tun.ko", "drivers/net/veth.ko",
           "drivers/net/vxlan", "drivers/virtio", "drivers/block/virtio_blk.ko")


def run(*args, timeout=60, **kw):
    r = subprocess.run([str(a) for a in args], timeout=timeout, text=True, stdin=subprocess.DEVNULL,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **kw)
    if r.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, args))}: exit {r.returncode}\n{r.stdout[-2000:]}")
    return r.stdout


def kernel():
    """Path of the unpacked kernel package; fetched when the cache has none."""
    have = sorted(glob.glob(CACHE + "/linux-*/boot/vmlinuz-*"))
    if not have:
        os.makedirs(CACHE, exist_ok=True)
        depends = run("apt-cache", "depends", "linux-image-cloud-amd64")
        name = re.search(r"Depends: (linux-image-\S+)", depends).group(1)
        with tempfile.TemporaryDirectory(dir=CACHE) as part:
            run("apt-get", "download", "-o", "APT::Sandbox::User=root", name, timeout=300, cwd=part)
            run("dpkg", "-x", glob.glob(part + "/*.deb")[0], part + "/root")
            with contextlib.suppress(OSError):  # a run beside this one was faster
                os.rename(part + "/root", f"{CACHE}/linux-{name}")
        have = glob.glob(f"{CACHE}/linux-{name}/boot/vmlinuz-*")
    return os.path.dirname(os.path.dirname(have[-1]))


def put(root, path, target=None, strip=False):
    """A file at the same path in the guest, with the shared libraries it needs."""
    dst = root + (target or path)
    os.makedirs(os.path.dirname(dst), exist_ok=True)
    if strip:
        run("strip", "-o", dst, path)
    else:
        shutil.copy(path, dst)
    for lib in shared_libraries(path):
        if not os.path.exists(root + lib):
            os.makedirs(os.path.dirname(root + lib), exist_ok=True)
            shutil.copy(lib, root + lib)


def put_modules(root, linux, needed):
    src, = glob.glob(linux + "/lib/modules/*") or glob.glob(linux + "/usr/lib/modules/*")
    version = os.path.basename(src)
    dst = f"{root}/lib/modules/{version}"
    for part in needed:
        to = f"{dst}/kernel/{part}"
        os.makedirs(os.path.dirname(to), exist_ok=True)
        if os.path.isdir(f"{src}/kernel/{part}"):
            shutil.copytree(f"{src}/kernel/{part}", to)
        else:
            module, = glob.glob(f"{src}/kernel/{part}*")  # Debian 13 compresses modules
            shutil.copy(module, os.path.dirname(to))
    for f in glob.glob(src + "/modules.builtin*") + [src + "/modules.order"]:
        shutil.copy(f, dst)
    if compressed := glob.glob(dst + "/**/*.ko.xz", recursive=True):
        run("xz", "--decompress", *compressed)  # for the modprobe of busybox
    run("depmod", "-b", root, version)


def write(path, text, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as f:
        f.write(text)
    os.chmod(path, mode)


def busybox(root):
    put(root, "/bin/busybox")
    for applet in run("busybox", "--list").split():
        if applet not in ("busybox", "ip", "nsenter"):
            os.symlink("busybox", f"{root}/bin/{applet}")


def cpio(tree, out):
    names = "\n".join(os.path.relpath(os.path.join(d, n), tree)
                      for d, subs, files in os.walk(tree) for n in subs + files)
    with open(out, "wb") as f:
        subprocess.run(["cpio", "-o", "-H", "newc", "--quiet"], input=names.encode(), stdout=f, cwd=tree,
                       check=True, timeout=60)


def boot_ramdisk(tmp, linux):
    """Just enough to find the disk."""
    root = tmp + "/boot"
    for d in ("bin", "proc", "sys", "dev", "new"):
        os.makedirs(f"{root}/{d}")
    busybox(root)
    put_modules(root, linux, ("drivers/virtio", "drivers/block/virtio_blk.ko"))
    write(root + "/init", """#!/bin/sh
export PATH=/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
modprobe virtio_pci; modprobe virtio_blk
for i in 1 2 3 4 5 6 7 8 9 10; do [ -e /dev/vda ] && break; sleep 0.2; done
mount -t ext4 /dev/vda /new || { echo "@@ no disk"; poweroff -f; }
mount --move /dev /new/dev
umount /sys
umount /proc
exec switch_root /new /bin/busybox init
""", 0o755)
    cpio(root, tmp + "/boot.cpio")
    return tmp + "/boot.cpio"


def guest_root(tmp, linux, programs, tests, script):
    root = tmp + "/root"
    for d in ("bin", "proc", "sys", "dev", "tmp", "run", "root", "var/lib", "image/bin", "image/etc",
              "image/tmp", "image/www", "swarm/bin", "swarm/tests", "lib/modules"):
        os.makedirs(f"{root}/{d}")
    os.symlink("lib", root + "/lib64") if not os.path.exists(root + "/lib64") else None
    busybox(root)
    shutil.copy(root + "/bin/busybox", root + "/image/bin/busybox")
    for applet in ("sh", "httpd", "tail", "sleep", "cat", "head", "mknod", "wget"):
        os.symlink("busybox", f"{root}/image/bin/{applet}")
    write(root + "/image/www/index.html", "hello from cgroup2\n")
    for f in (root + "/image/etc/passwd", root + "/etc/passwd"):
        write(f, "root:x:0:0::/root:/bin/sh\nswarm:x:990:990::/nonexistent:/bin/false\n")
    write(root + "/etc/group", "root:x:0:\nswarm:x:990:\n")
    write(root + "/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")
    write(root + "/etc/inittab", "::once:/swarm/start\n")
    write(root + "/swarm/start", "#!/bin/sh\n/bin/sh /swarm/guest.sh\npoweroff -f\n", 0o755)
    for prog in ("ip", "nsenter", "curl", "modprobe"):
        put(root, shutil.which(prog), "/usr/bin/" + prog)
    os.makedirs(root + "/sbin", exist_ok=True)
    os.symlink("/usr/bin/modprobe", root + "/sbin/modprobe")
    for nss in glob.glob("/lib/x86_64-linux-gnu/libnss_files.so.2"):
        put(root, nss)
    for prog in ("swarm", "swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack",
                 "swarm-logger", "swarm-registry", "swarm-socket"):
        put(root, f"{programs}/{prog}", f"/swarm/bin/{prog}", strip=True)
    for path in tests:
        put(root, path, "/swarm/tests/" + os.path.basename(path), strip=True)
    # tests know the programs by the path they were built at
    os.makedirs(root + os.path.dirname(programs), exist_ok=True)
    os.symlink("/swarm/bin", root + programs)
    os.symlink("/swarm/tests", root + os.path.dirname(programs) + "/tests")
    shutil.copy(script, root + "/swarm/guest.sh")
    put_modules(root, linux, MODULES)
    return root


def boot(tmp, programs, tests, script, seconds):
    """Runs the script in a fresh machine. Returns all that it printed."""
    linux = kernel()
    root = guest_root(tmp, linux, programs, tests, script)
    disk = tmp + "/disk"
    run("mke2fs", "-q", "-F", "-t", "ext4", "-O", "^has_journal", "-m", "0", "-d", root, disk, "700M")
    shutil.rmtree(root)
    args = ["qemu-system-x86_64", "-machine", "q35", "-accel", "tcg,thread=multi", "-cpu", "max",
            "-smp", "2", "-m", "1024", "-nodefaults", "-no-user-config", "-nographic", "-no-reboot",
            "-nic", "none", "-serial", "stdio",
            "-drive", f"file={disk},format=raw,if=none,id=d,cache=unsafe",
            "-device", "virtio-blk-pci,drive=d", "-device", "virtio-rng-pci",
            "-kernel", glob.glob(linux + "/boot/vmlinuz-*")[0], "-initrd", boot_ramdisk(tmp, linux),
            "-append", "console=ttyS0 quiet panic=-1 mitigations=off random.trust_cpu=on ipv6.disable=1"]
    with open(tmp + "/console", "w+b") as console:
        try:
            subprocess.run(args, stdin=subprocess.DEVNULL, stdout=console, stderr=subprocess.STDOUT,
                           timeout=seconds)
        except subprocess.TimeoutExpired:
            console.write(b"\n@@ the machine was stopped after its time\n")
        console.seek(0)
        return console.read().decode(errors="replace")
