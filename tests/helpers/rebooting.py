# SPDX-License-Identifier: Apache-2.0
"""Lab machines on which "systemctl reboot" ends and restarts the node's processes, and a client that counts requests.

Lab nodes share this machine's kernel, which must never be rebooted. So the only systemctl in their throwaway roots is
the script below, those roots have no socket of systemd, and no process in them has CAP_SYS_BOOT."""
import http.client
import pathlib
import threading
import time
from typing import Callable, Iterable

from helpers.empty_machines import Machines
from helpers.inside import Netns
from helpers.lab import Lab, wait_for

SYSTEMCTL = """#!/bin/sh
case "$*" in
reboot) touch /mnt/share/reboot-$(hostname) ;;
"is-active --quiet swarmd") ;;
"is-enabled --quiet swarmd") [ ! -e /etc/swarm/disabled ] ;;
*) exec /usr/bin/systemctl-restart "$@" ;;
esac
"""


class RebootingMachines(Machines):
    def __init__(self, lab: Lab, count: int, share: pathlib.Path) -> None:
        super().__init__(lab, count, share)
        self.requests: list[int] = []  # the nodes that have run "systemctl reboot", in that order
        self.stay_off: set[int] = set()
        self.off: set[int] = set()
        (share / "systemctl").write_text(SYSTEMCTL)
        for node in range(1, count + 1):
            self.sh(node, "mv /usr/bin/systemctl /usr/bin/systemctl-restart; install /mnt/share/systemctl /usr/bin\n"
                          "cmp $(command -v systemctl) /mnt/share/systemctl; test ! -e /run/systemd/private\n"
                          "test $((0x$(sed -n 's/^CapBnd:.//p' /proc/self/status) >> 22 & 1)) = 0")
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def command(self, node: int, script: str) -> list[str]:
        words: list[str] = super().command(node, script)
        at = words.index("--") + 1
        return [*words[:at], "setpriv", "--bounding-set", "-sys_boot", *words[at:]]

    def _serve(self) -> None:
        while not self._stop.wait(0.1):
            for request in self.share.glob("reboot-node*"):
                node = int(request.name.removeprefix("reboot-node"))
                request.unlink()
                self.requests.append(node)
                self._shut_down(node)
                if node not in self.stay_off:
                    self.boot(node)

    def _shut_down(self, node: int) -> None:
        """Does what the units swarmd and swarm-node do, and stays off until the others have noticed."""
        time.sleep(0.5)
        self.sh(node, "start-stop-daemon --stop --quiet --pidfile /run/swarmd.pid --retry 20\n"
                      f"swarmd --stop-all --cgroup-parent swarm-lab-{self.lab.name}-{node}")
        self.lab.run("kill", node, "all")  # it also changes the boot ID
        self.off.add(node)
        time.sleep(12)

    def boot(self, node: int) -> None:
        self.sh(node, "rm -f /run/reboot-required /run/swarmd.pid; /usr/sbin/sshd -E /var/log/sshd\n"
                      "systemctl restart swarmd")
        self.off.discard(node)

    def wait_off(self, node: int) -> None:
        wait_for(f"node{node} to shut down", lambda: node in self.off, 120)

    def close(self) -> None:
        self._stop.set()
        self._thread.join(120)


class Requests(threading.Thread):
    """Sends requests to some ports, like a load balancer that uses the addresses which targets() returns."""

    def __init__(self, namespace: str, ports: Iterable[int], targets: Callable[[], list[str]],
                 timeout: float = 3, pause: float = 0.05) -> None:
        super().__init__(daemon=True)
        self.namespace, self.ports, self.targets, self.timeout = namespace, list(ports), targets, timeout
        self.pause = pause
        self.succeeded = 0
        self.failed: list[str] = []
        self._done = threading.Event()

    def __enter__(self) -> "Requests":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._done.set()
        self.join(120)

    def _get(self, address: str, port: int) -> None:
        connection = http.client.HTTPConnection(address, port, timeout=self.timeout)
        try:
            connection.request("GET", "/")
            reply = connection.getresponse()
            reply.read()
            if reply.status != 200:
                raise OSError(f"status {reply.status}")
            self.succeeded += 1
        except (OSError, http.client.HTTPException) as e:
            self.failed.append(f"{time.strftime('%T')} {address}:{port}: {e!r}")
        finally:
            connection.close()

    def run(self) -> None:
        with Netns(name=self.namespace):
            turn = 0
            while not self._done.wait(self.pause):
                turn += 1
                for port in self.ports:
                    targets = self.targets()
                    self._get(targets[turn % len(targets)], port)
