# SPDX-License-Identifier: Apache-2.0
"""Turns the nodes of a lab into machines without swarm, on which a test can log in and install packages.

Each gets a throwaway root: an overlay of this machine's, in the node's mount namespace, with its own users and an empty
package database. sshd, sudo, apt-get and dpkg are the real programs. systemctl is a script that controls swarmd;
tests/machine covers systemd. The programs of openssh-server and sudo are unpacked there, so that running the tests
does not install a server on this machine."""
import os
import pathlib
import pty
import re
import select
import shlex
import shutil
import subprocess
import tempfile

import pytest

from helpers.own_names import LAB, TOP

BIN = pathlib.Path(os.environ.get("SWARM_BIN", os.path.join(TOP, "build/bin"))).resolve()
ARCH = subprocess.check_output(["dpkg", "--print-architecture"], text=True, timeout=30).strip()
PASSWORD = "bob's $ecret"
MARKER = "/.throwaway-root"

NEW_ROOT = f"""
mkdir "$LAYERS" "$STATE"
mount -t tmpfs none "$LAYERS"
cd "$LAYERS"
mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
cd root
for d in proc sys dev; do mount --rbind /$d $d; done
for d in run tmp root home usr/local var/lib/dpkg var/lib/apt var/cache var/log \\
    etc/apt etc/ssh etc/swarm etc/sudoers.d; do
    mkdir -p $d
    mount -t tmpfs -o mode=755 none $d
done
chmod 1777 tmp
mkdir -p mnt/old mnt/share var/lib/swarm
mount --bind "$STATE" var/lib/swarm
mount --bind "$SHARE" mnt/share
cp --remove-destination /etc/hosts etc/hosts
touch .{MARKER}
pivot_root . mnt/old
cd /
umount -l /mnt/old
"""

PREPARE = f"""
rm -f /usr/bin/swarm* /usr/bin/docker /usr/sbin/policy-rc.d
mkdir -p /var/lib/dpkg/info /var/lib/dpkg/updates /var/lib/apt/lists /var/cache/apt /var/log/apt /usr/local/bin \\
    /etc/apt/apt.conf.d /etc/apt/preferences.d /run/sshd /run/systemd/system /root/.ssh
touch /var/lib/dpkg/status /etc/apt/sources.list
tar -C / --keep-directory-symlink -xf /mnt/share/programs.tar
echo "127.0.1.1 $(hostname)" >>/etc/hosts
id=61000
for user in sshd ann bob; do
    id=$((id + 1))
    sed -i "/^$user:/d" /etc/passwd /etc/shadow
    echo "$user:x:$id:65534::/home/$user:/bin/sh" >>/etc/passwd
    echo "$user:*:20000::::::" >>/etc/shadow
    mkdir /home/$user
done
sed -i 's/^root:[^:]*:/root:*:/' /etc/shadow
echo {shlex.quote("bob:" + PASSWORD)} | chpasswd --crypt-method SHA512
printf 'ann ALL=(ALL) NOPASSWD: ALL\\nbob ALL=(ALL) ALL\\nDefaults passwd_tries=1\\n' >>/etc/sudoers
cat >/etc/pam.d/sudo <<END
auth required pam_unix.so nodelay
account required pam_permit.so
session required pam_permit.so
END
cp /mnt/share/key /mnt/share/key.pub /etc/ssh/
cp /mnt/share/key /root/.ssh/id_ed25519
cat >/etc/ssh/sshd_config <<END
Port 22
Port 2222
HostKey /etc/ssh/key
AuthorizedKeysFile /etc/ssh/key.pub .ssh/authorized_keys
KexAlgorithms curve25519-sha256
END
cat >/usr/bin/systemctl <<END
#!/bin/sh
[ "\\$*" = "restart swarmd" ] || [ "\\$*" = "stop swarmd swarm-node" ] || exit 1
[ ! -e /run/swarmd.pid ] || start-stop-daemon --stop --remove-pidfile --quiet --pidfile /run/swarmd.pid --retry 20
[ "\\$1" != stop ] || exec swarmd --cgroup-parent $CGROUP --stop-all >>/var/log/swarmd 2>&1
start-stop-daemon --start --background --output /var/log/swarmd --make-pidfile --pidfile /run/swarmd.pid \\\\
    --startas /usr/bin/swarmd -- --cgroup-parent $CGROUP
while start-stop-daemon --status --pidfile /run/swarmd.pid; do
    swarm version >/dev/null 2>&1 && exit 0
    sleep 0.05
done
exit 1
END
chmod +x /usr/bin/systemctl
"""

POSTINST = """#!/bin/sh
getent group swarm-users >/dev/null || groupadd --system swarm-users
systemctl restart swarmd || true
"""
BROKEN_SWARMD = """#!/bin/sh
case "$*" in *--version) echo swarmd {} ;; *) exit 1 ;; esac
"""


def run(*args, **kw):
    return subprocess.run(args, check=True, capture_output=True, timeout=300, stdin=subprocess.DEVNULL, **kw).stdout


def server_programs():
    """A tar archive of openssh-server, sudo and the libraries for them that this machine lacks."""
    archive = BIN.parent / "sshd-and-sudo.tar"
    if not archive.exists():
        plan = run("apt-get", "install", "--simulate", "--no-install-recommends", "openssh-server", "sudo", text=True)
        with tempfile.TemporaryDirectory(dir=BIN.parent) as work:
            run("apt-get", "download", "openssh-server", "sudo", *re.findall(r"^Inst (lib\S+)", plan, re.M), cwd=work)
            for deb in pathlib.Path(work).glob("*.deb"):
                run("dpkg-deb", "--extract", deb, f"{work}/tree")
            run("tar", "-C", f"{work}/tree", "-cf", f"{work}/all.tar", "--exclude", "./usr/share", ".")
            os.rename(f"{work}/all.tar", archive)
    return archive


def built_version(programs=BIN):
    return run(programs / "swarmd", "--config", "/dev/null", "--version", text=True).split()[1]


def make_package(folder, version, broken=False, programs=BIN):
    """Packages the programs under a version that has the length of their own. A broken swarmd exits at once."""
    own = built_version(programs).encode()
    assert len(version) == len(own)
    path = folder / f"swarmd_{version}_{ARCH}.deb"
    folder.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder) as work:
        names = ["swarm", "swarmd", *(p.name for p in programs.glob("swarm-*"))]
        files = {f"usr/bin/{p}": (programs / p).read_bytes().replace(own, version.encode()) for p in names}
        if broken:
            files["usr/bin/swarmd"] = BROKEN_SWARMD.format(version).encode()
        files["etc/swarm/swarmd.conf"] = pathlib.Path(TOP, "deploy/systemd/swarmd.conf").read_bytes()
        files["DEBIAN/conffiles"] = b"/etc/swarm/swarmd.conf\n"
        files["DEBIAN/postinst"] = POSTINST.encode()
        files["DEBIAN/control"] = (f"Package: swarmd\nVersion: {version}\nArchitecture: {ARCH}\n"
                                   "Maintainer: a <a@example.org>\nDescription: for tests\n").encode()
        for name, content in files.items():
            file = pathlib.Path(work, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
            file.chmod(0o755 if name.startswith("usr/bin") or name.endswith("postinst") else 0o644)
        os.chmod(work, 0o755)
        run("dpkg-deb", "-Znone", "--build", work, path)
    return path


class Machines:
    """The last node is a laptop: it has the client and no sshd. All machines see the folder share as /mnt/share."""

    def __init__(self, lab, count, share, timeout=180):
        self.lab, self.laptop, self.share, self.timeout = lab, count, share, timeout
        share.chmod(0o755)
        shutil.copy(server_programs(), share / "programs.tar")
        shutil.copy(BIN / "swarm", share)
        shutil.copy(f"{TOP}/deploy/install", share)
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", share / "key")
        for i in range(1, count + 1):
            lab.run("kill", i, "all")
            lab.run("exec", i, "--", "env", f"LAYERS=/run/swarm-lab/{lab.name}/{i}/layers", f"SHARE={share}",
                    f"STATE=/var/lib/swarm-lab/{lab.name}/{i}/machine", "sh", "-ec", NEW_ROOT)
            self.sh(i, f"CGROUP=swarm-lab-{lab.name}-{i}\n{PREPARE}")
            self.sh(i, "cp /mnt/share/swarm /usr/local/bin" if i == self.laptop else "/usr/sbin/sshd -E /var/log/sshd")

    def command(self, node, script):
        """The command line that runs a script as root on that machine. It refuses to run in any other root."""
        return [LAB, "exec", str(node), "--", "env", "-i", "HOME=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin",
                "sh", "-ec", f"test -e {MARKER}; cd; {script}"]

    def sh(self, node, script, status=0):
        """Returns the script's standard output and error. It has no terminal."""
        with tempfile.TemporaryFile("w+") as output:  # a daemon would keep a pipe open
            done = subprocess.run(self.command(node, script), env=self.lab.env, stdin=subprocess.DEVNULL, stdout=output,
                                  stderr=output, timeout=self.timeout, start_new_session=True)
            output.seek(0)
            text = output.read()
        assert done.returncode == status, f"node{node}# {script}\nexit status {done.returncode}\n{text}"
        return text

    def client(self, script, status=0):
        return self.sh(self.laptop, script, status)

    def trust(self, *nodes):
        """Adds the host keys of these machines to the laptop's known_hosts."""
        for node in nodes:
            self.client(f'echo "{self.lab.ip(node)} $(cat /mnt/share/key.pub)" >>.ssh/known_hosts')

    def home(self) -> pathlib.Path:
        """The directory in which client() runs, as this process sees it."""
        return pathlib.Path(self.socket(self.laptop)).parents[2] / "root"

    def socket(self, node):
        holder = pathlib.Path(f"/run/swarm-lab/{self.lab.name}/{node}/holder").read_text().strip()
        return f"/proc/{holder}/root/run/swarm/swarm.sock"


class Terminal:
    """A command of the laptop that has a controlling terminal."""

    def __init__(self, machines, script):
        self.fd, child = pty.openpty()
        self.text = ""
        self.process = subprocess.Popen(["setsid", "--ctty", *machines.command(machines.laptop, script)],
                                        env=machines.lab.env, stdin=child, stdout=child, stderr=child)
        os.close(child)

    def expect(self, text, answer=None):
        start = len(self.text)
        while text not in self.text[start:]:
            assert select.select([self.fd], [], [], 120)[0], self.text
            try:
                self.text += os.read(self.fd, 1).decode(errors="replace")
            except OSError:
                pytest.fail(f"the command ended without printing {text!r}:\n{self.text}")
        if answer is not None:
            os.write(self.fd, answer.encode() + b"\n")

    def close(self):
        self.process.wait(timeout=60)
        os.close(self.fd)
        return self.process.returncode
