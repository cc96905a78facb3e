# SPDX-License-Identifier: Apache-2.0
"""SSH servers for root in other network namespaces. sshd is unpacked from Debian's package, not installed."""
import contextlib
import pathlib
import subprocess
import tempfile

from helpers.empty_machines import server_programs

# sshd gets a mount namespace with the user and the directories that it needs. $1 is an API socket, or empty.
START = """
mount --bind passwd /etc/passwd
mount --bind shadow /etc/shadow
[ -z "$1" ] || mount --bind "${1%/*}" api # the daemon may restart, and make a new socket
mount -t tmpfs -o mode=755 none /run
mkdir /run/sshd /run/swarm
ln -s "$PWD/api/${1##*/}" /run/swarm/swarm.sock
ln -s "$PWD/api/${1##*/}" /run/docker.sock
LD_LIBRARY_PATH=$(echo "$PWD"/usr/lib/*-linux-gnu) exec "$PWD/usr/sbin/sshd" -D -e -f sshd_config
"""


class Servers:
    """They run until stack is closed. config is added to their sshd_config."""

    def __init__(self, stack: contextlib.ExitStack, config: str = ""):
        self._stack = stack
        self._work = work = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-C", work, "-xf", server_programs()], check=True, timeout=60)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", work / "key"], check=True, timeout=30)
        (work / "api").mkdir()
        (work / "passwd").write_text("root:*:0:0::/:/bin/sh\nsshd:*:61000:65534::/run/sshd:/bin/false\n")
        (work / "shadow").write_text("root:*:20000::::::\n")
        helpers = [f"{option} {work}/usr/lib/openssh/{program}\n"  # since OpenSSH 9.8 and 10.0
                   for option, program in (("SshdSessionPath", "sshd-session"), ("SshdAuthPath", "sshd-auth"))
                   if (work / "usr/lib/openssh" / program).exists()]
        (work / "sshd_config").write_text(
            f"HostKey {work}/key\nAuthorizedKeysFile {work}/key.pub\nStrictModes no\nPidFile none\nLogLevel ERROR\n"
            + "".join(helpers) + config)
        (work / "hosts").write_text("* " + (work / "key.pub").read_text())
        self.client_options = ["-i", f"{work}/key", "-o", f"UserKnownHostsFile={work}/hosts", "-o", "BatchMode=yes"]

    def start(self, pid: int, api_socket: str = "") -> None:
        """Starts one in the network namespace of pid. Its sessions find api_socket at the usual paths."""
        server = subprocess.Popen(["nsenter", "-t", str(pid), "-n", "unshare", "-m", "sh", "-ec", START, "-",
                                   api_socket], cwd=self._work)
        self._stack.callback(server.wait, 30)
        self._stack.callback(server.terminate)
