# SPDX-License-Identifier: Apache-2.0
"""Runs "node reboot --all" on three managers, with PostgreSQL on a replicated volume and one stateless task.

It is refused while the next kernel lacks DRBD. Then no commit is lost, no request fails and no alert is sent.
It prints how long the database was away."""
import contextlib
import functools
import itertools
import pathlib
import re
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from socket import create_connection

import drbd_postgres
import ssh_site
from drbd_host import host, wait_for
from helpers.inside import Netns
from helpers.rebooting import Requests
from machine import same
from ssh_site import POLL_S

WEB_PORT, DB_PORT, WEBHOOK_PORT = 8081, 5432, 8099


class Writer(threading.Thread):
    """Inserts numbers through the routing mesh, and remembers each acknowledged commit with its time."""

    def __init__(self, targets):
        super().__init__(daemon=True)
        self.targets, self.numbers, self.commits, self.stop = targets, itertools.count(), [], threading.Event()

    def run(self):
        with Netns(name=ssh_site.NAMESPACE):
            while not self.stop.wait(0.2):
                address = self.targets()[0]
                with contextlib.suppress(OSError, struct.error), create_connection((address, DB_PORT), 2) as s:
                    s.settimeout(20)
                    for number in drbd_postgres.insert(s, self.numbers, self.stop):
                        self.commits.append((number, time.monotonic()))
                        if address not in self.targets():
                            break

    def wait_commits(self):
        before = len(self.commits)
        wait_for("commits", lambda: len(self.commits) >= before + 5, 600)

    def pauses(self):
        """Returns the times without a commit that were longer than two seconds."""
        times = [at for _, at in self.commits]
        return [later - earlier for earlier, later in zip(times, times[1:]) if later - earlier > 2]


def make_disk(site):
    root = f"{site.folder}/disk"
    for name, path in drbd_postgres.guest_files(site.machines.folder).items():
        host("install", "-D", path, f"{root}/{name}")
    host("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", "-d", root, site.extra_disk, "200M")


def deploy(site, servers):
    first = servers[0]
    first.sh("swarm load </files/web.tar", 300)
    options = " ".join(option.replace("/files/", f"{site.extra_mount}/") for option in drbd_postgres.OPTIONS)
    first.sh(f"""set -e
swarm service create --detach --no-resolve-image --name web --publish {WEB_PORT}:80 -l 'swarm.route=*,http=only' \\
    --health-cmd 'wget -q -O /dev/null http://127.0.0.1/' --health-interval 10s --health-timeout 60s web:1
swarm service create --detach --no-resolve-image --name db --publish {DB_PORT}:5432 -l 'swarm.host-ip=*' {options} \\
    --mount source=pgdata,target=/data,volume-driver=replicated,volume-opt=size={drbd_postgres.VOLUME_MIB}M \\
    web:1 sh -c 'until test -e /data/pg/PG_VERSION; do sleep 1; done; {drbd_postgres.SERVER}'""", 300)
    row = first.until("swarm volume ls --all-nodes | grep 'pgdata .*primary, protected'", 900, POLL_S)
    primary, = (s for s in servers if row.startswith(f"node{s.host_number} "))
    primary.until("swarm ps -q -f name=^db | grep .", 300, POLL_S)
    primary.sh(f"swarm volume import --force --replace pgdata <{site.extra_mount}/database.tar", 300)
    first.sh("swarm service update --force db", 600)
    first.until("swarm volume ls --all-nodes | grep 'pgdata .*standby, protected'", 600, POLL_S)
    for server in servers:
        server.until(f"curl -fsS -m 20 --fail-early {address_of(server)}:{WEB_PORT} {address_of(server)}", 300, POLL_S)
    first.until("swarm status", 600, POLL_S)


def address_of(server):
    return f"192.168.150.{server.host_number}"


def wait_software(server, field, value):
    server.until(f"swarm node inspect node1 node2 node3 | grep -c '\"{field}\": {value}' | grep -x 3", 300, POLL_S)


def install_kernels(site, servers):
    """QEMU loads the kernel itself, so the disks have none. A new file in /boot makes a reboot due."""
    for server in servers:
        server.sh("mkdir /lib/modules/99; touch /lib/modules/99/modules.dep /lib/modules/99/modules.builtin "
                  "/boot/vmlinuz-99 /boot/vmlinuz-$(uname -r)")
    wait_software(servers[0], "NextKernelDRBD", "false")
    assert "its next kernel 99 has no module drbd" in site.laptop("! swarm node reboot --all --if-needed")
    for server in servers:
        server.sh("rm -r /lib/modules/99 /boot/vmlinuz-99")
    wait_software(servers[0], "NextKernelDRBD", "true")
    servers[0].until("swarm status", 600, POLL_S)


def reboot_all(site):
    """QEMU exits when its guest reboots, and ends with the thread that has started it, so this thread boots them."""
    with ThreadPoolExecutor(1) as pool:
        command = pool.submit(site.laptop, "swarm node reboot --all --if-needed >output 2>&1 || { cat output; false; }",
                              3600)
        while not command.done():
            for server in site.servers:
                if server.qemu.poll() is not None:
                    server.cut_power()
                    server.boot()
            time.sleep(0.5)
        command.result()


def addresses_in_service(site):
    """Like a load balancer, the clients do not use the node that the command has begun with last."""
    away = re.findall(r"^(\S+): preparing$", pathlib.Path(site.home, "output").read_text(), re.M)[-1:]
    return [address_of(s) for s in site.servers if f"node{s.host_number}" not in away]


def stored_numbers(address):
    return set(map(int, host(*ssh_site.ENTER, f"{drbd_postgres.BIN}/psql", "-h", address, "-U", "db", "-XAt", "-c",
                             "select n from commits", "postgres", seconds=300).split()))


def check(site, alerts):
    """The site's three servers are a swarm with HTTPS and without a webhook. `alerts` is a webhook server."""
    servers = site.servers
    deploy(site, servers)
    boot_ids = {server.sh("cat /proc/sys/kernel/random/boot_id") for server in servers}
    install_kernels(site, servers)
    same({server.sh("cat /proc/sys/kernel/random/boot_id") for server in servers}, boot_ids, "boots after the refusal")
    site.laptop(f"swarm alert add ops http://{ssh_site.LAPTOP}:{WEBHOOK_PORT}/")
    output = pathlib.Path(site.home, "output")
    output.touch()
    targets = functools.partial(addresses_in_service, site)
    writer = Writer(targets)
    writer.start()
    try:
        writer.wait_commits()
        with Requests(ssh_site.NAMESPACE, [WEB_PORT, 80], targets, timeout=30, pause=0.25) as client:
            reboot_all(site)
        print(output.read_text(), flush=True)
        writer.wait_commits()
    finally:
        writer.stop.set()
        writer.join()
    time.sleep(30)  # for an alert that the end of the last reboot would cause
    pauses = writer.pauses()
    print(f"{client.succeeded} requests, {len(writer.commits)} commits; the database was away for "
          f"{sum(pauses):.0f} s in all: {', '.join(f'{pause:.1f} s' for pause in pauses)}", flush=True)
    assert not boot_ids & {server.sh("cat /proc/sys/kernel/random/boot_id") for server in servers}
    same(sorted({number for number, _ in writer.commits} - stored_numbers(address_of(servers[0]))), [], "lost commits")
    same(client.failed, [], "failed requests")
    same([request.body for request in alerts.requests], [], "alerts")
    wait_software(servers[0], "RebootRequired", "false")
