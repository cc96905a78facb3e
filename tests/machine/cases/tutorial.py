# SPDX-License-Identifier: Apache-2.0
"""Follows the tutorial to its end on three VMs, with HTTPS, a floating address, a replicated database and backups.

Each machine in turn loses its power while a visitor adds guests, and the site returns by itself with every guest that
it has confirmed. Then all three are destroyed, and one command restores the site on three new machines.
The sections that only slow_tutorial.py needs to run are left out, because they would take long in emulation."""
import contextlib
import itertools
import pathlib
import shutil
import threading
import time
import types

import ssh_site
from drbd_host import host, wait_for
from helpers import tutorial_images
from helpers.releases import assemble, make_key
from helpers.snapshots import RestServer
from helpers.tutorial_steps import Reader, sections, substitute, web_server
from machine import Failed
from ssh_site import POLL_S

CURL = "curl -fsS -m 30 --cacert ca.pem --resolve book.example.com:443:192.168.150.50 https://book.example.com/"
# Emulated nodes copy about 1 MiB/s, so the images get /usr from a bind mount. Health checks would use much of the
# processor, and Python starts too slowly for gunicorn's timeout. The greeting changes in section 2, which is left out.
SUBSTITUTES = {"Welcome,": "Guests:", "swarm init": "swarm init --timeout 10m",
               "snapshot restore": "snapshot restore --timeout 10m",
               "volume restore": "volume restore --wait-timeout 10m",
               "swarm deploy": "swarm deploy --wait-timeout 20m -f compose.yaml -f emulated.yaml"}
OVERRIDE = """services:
  web:
    volumes: ["/srv/usr:/usr:ro"]
    healthcheck: {interval: 60s, timeout: 60s, start_period: 10m, start_interval: 15s}
    environment: {GUNICORN_CMD_ARGS: --timeout 0}
  db: {volumes: ["/srv/usr:/usr:ro"], healthcheck: {interval: 60s}}
  schema: {volumes: ["/srv/usr:/usr:ro"]}
  dump: {volumes: ["/srv/usr:/usr:ro"]}
"""
# What the RUN instructions need. The packages are installed already, and busybox has no "install".
BUILD_PROGRAMS = {"apt-get": "",
                  "install": "for last; do :; done; busybox mkdir -p -m 700 $last; busybox chown postgres $last"}
POSTGRES = "/usr/lib/postgresql/15/bin"
# initdb would take minutes in a VM, so it runs here, and the VMs copy its result. Without the template databases and
# with small WAL segments, a backup has a quarter of the size.
MAKE_DATABASE = f"""export PGDATA=/usr/share/database PATH={POSTGRES}:/usr/bin
as='setpriv --reuid postgres --regid postgres --init-groups'
install -d -o postgres -m 700 $PGDATA; $as initdb -N -A trust --wal-segsize=1
printf '%s\\n' 'update pg_database set datistemplate = false' 'drop database template0' 'drop database template1' |
    $as postgres --single -c exit_on_error=on postgres
"""
INITDB = """#!/bin/sh -e
for password_file; do :; done
cp -r /usr/share/database/. $PGDATA
echo "alter role postgres password '$(cat $password_file)'" | postgres --single -c exit_on_error=on postgres >/dev/null
sync --file-system $PGDATA
"""


class Visitor(threading.Thread):
    """Adds guests through the floating address, and remembers those that the site has confirmed."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.confirmed, self.stop = site, [], threading.Event()
        self.pause_s = 1

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stop.wait(self.pause_s), range(10000)):
            with contextlib.suppress(Failed):
                self.site.laptop(f"{CURL} -d name=guest{number}")
                self.confirmed.append(f"guest{number}")

    def wait_confirmed(self, count):
        before, self.pause_s = len(self.confirmed), 1
        wait_for("the site to confirm guests", lambda: len(self.confirmed) >= before + count, 400)

    def slow_down(self):
        """Until the next wait_confirmed(). A request keeps the VMs busy for a second."""
        self.pause_s = POLL_S

    def check(self):
        expected = set(self.confirmed)
        page = wait_for("the list of guests", lambda: self.site.laptop(CURL))
        lost = expected - set(page.strip().split(", "))
        assert not lost, f"{len(lost)} of {len(expected)} confirmed guests are lost: {sorted(lost)}"


def follow(reader, steps):
    for step in steps:
        reader.follow(substitute(step, SUBSTITUTES))


def split_debian_root(site):
    """Puts /usr on the disk that all VMs mount, and the rest into an archive. The image's /usr is only for RUN."""
    root, disk = pathlib.Path(site.folder, "root"), pathlib.Path(site.folder, "disk")
    root.mkdir()
    disk.mkdir()
    host("tar", "-C", str(root), "--numeric-owner", "--exclude=./var/lib/dpkg", "--exclude=./var/cache", "-xf",
         str(tutorial_images.debian_root()))
    host("unshare", "--net", "--ipc", "env", "-i", "/usr/sbin/chroot", str(root), "sh", "-ec", MAKE_DATABASE)
    pathlib.Path(f"{root}{POSTGRES}/initdb").write_text(INITDB)
    (root / "usr").rename(disk / "usr")
    host("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", "-d", str(disk), site.extra_disk, "400M")
    (root / "usr/bin").mkdir(parents=True)
    shutil.copy(f"{site.template.base}/busybox", root / "usr/bin")
    (root / "usr/bin/sh").symlink_to("busybox")
    for name, script in BUILD_PROGRAMS.items():
        (root / "usr/bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (root / "usr/bin" / name).chmod(0o755)
    host("tar", "-C", str(root), "--numeric-owner", "-cf", f"{site.home}/debian.tar", ".")


def load_images(site):
    pathlib.Path(site.home, "emulated.yaml").write_text(OVERRIDE)
    pathlib.Path(site.home, "postgres.Dockerfile").write_text(tutorial_images.POSTGRES)
    site.laptop("swarm import debian.tar debian:12-slim; swarm build -t postgres:17 - <postgres.Dockerfile")


def wait_healed(server):
    server.until("[ $(swarm node ls | grep -cE 'Ready.*(Leader|Reachable)') = 3 ]", 300, POLL_S)
    server.until("swarm volume ls --all-nodes | grep 'book_data .*standby, protected'", 600, POLL_S)
    server.until("swarm status >status; cat status; grep -q 'book survives' status", 600, POLL_S)
    server.until("swarm route ls | grep -w 3/3", 300, POLL_S)


def cut_power_of_each(servers, visitor):
    for server in servers:
        visitor.wait_confirmed(3)
        roles = server.sh("grep -o 'ro:[A-Za-z]*' /proc/drbd; ip -br address | grep -o 192.168.150.50; true").split()
        server.cut_power()
        began = time.monotonic()
        visitor.wait_confirmed(2)  # the first reply may have been on its way
        print(f"node{server.host_number} {roles}: the site returned after {time.monotonic() - began:.0f} s", flush=True)
        visitor.check()
        visitor.slow_down()
        server.boot()
        wait_healed(server)
        visitor.check()


def deploy(site, reader, steps):
    for step in steps:
        follow(reader, [step])
        if step.text.startswith("swarm init"):
            load_images(site)


def check(site, reader):
    split_debian_root(site)
    steps, servers = sections(), site.add_servers(1, 2, 3)
    deploy(site, reader, steps[1])
    before_power_cut, after_power_cut = steps[3][:-2], steps[3][-2:]
    follow(reader, before_power_cut)

    visitor = Visitor(site)
    visitor.start()
    try:
        cut_power_of_each(servers, visitor)
    finally:
        visitor.stop.set()
        visitor.join()
    follow(reader, after_power_cut + steps[4])

    back_up, *restore = steps[6]
    follow(reader, [back_up])
    for server in servers:
        site.machines.end(server)
    new = site.add_servers(7, 8, 9)
    follow(reader, restore)
    wait_healed(new[0])
    visitor.check()
    print(f"all {len(visitor.confirmed)} confirmed guests are there")


def case(machines):
    with ssh_site.site(machines) as site:
        folder, lab = pathlib.Path(site.folder), types.SimpleNamespace(name=ssh_site.NAME)
        with web_server(ssh_site.NAMESPACE, ssh_site.LAPTOP, 8001, folder / "release") as web, \
                RestServer(lab, folder / "repository", login="ann:secret") as backups:
            assemble(folder / "release", web.url, make_key(folder / "key"), machines.packages.current("amd64"),
                     machines.packages.client())
            values = {"release": web.url, "webhook": f"{web.url}/topic",
                      "repository": backups.url.replace("//", "//ann:secret@")}
            check(site, Reader(lambda script: site.laptop(script, 1800), values, 600))
