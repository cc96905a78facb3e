# SPDX-License-Identifier: Apache-2.0
"""HTTPS, a floating address, backups and "volume restore" work with the distribution's HAProxy and restic, also after a
package upgrade and a reboot. A purge removes the proxy and the address, and keeps the backups."""
import dataclasses

from machine import same
from machines import start_swarm

FLOATING = "10.0.2.50"
GET = f"curl -fsS -m 20 --cacert /root/ca.pem --resolve shop.test:443:{FLOATING} https://shop.test/"
PROXY_PID = "pgrep -x haproxy -u 65443"  # Debian's haproxy.service runs too
# swarm-htpasswd is part of the proxy's container, which an upgrade leaves running.
OLD_PROGRAMS = "ls -l /proc/[0-9]*/exe 2>/dev/null | grep 'swarm.*(deleted)' | grep -Ev 'swarm-(shim|htpasswd)'"


def with_programs(system):
    """Returns a system with its own base disk, whose apt archive has HAProxy and restic."""
    return dataclasses.replace(system, name=f"https_{system.name}", installed=("curl",),
                               available=("haproxy", "restic"))


def write_page(m, text):
    m.sh(f"swarm exec $(swarm ps -qf name=^shop) sh -c 'echo {text} >/www/index.html'")
    same(m.sh(GET), text)


def back_up(m, total):
    m.sh("swarm snapshot create", 300)
    same(m.sh("swarm snapshot ls --format '{{.State}}'", 120).split(), ["complete"] * total, "backups")


def install(m):
    m.sh("apt-get install -y --no-install-recommends /files/swarmd.deb haproxy restic", 900)
    start_swarm(m)


def check_https(m):
    m.sh("swarm service create -d --name shop --init --mount src=pages,dst=/www --route shop.test web:1")
    m.sh(f"swarm address add {FLOATING}")
    m.sh("swarm https enable", 120)
    m.until("swarm cert ca >/root/ca.pem")
    same(m.until(GET, 120), "hello")
    pid = m.sh(PROXY_PID)
    same(m.sh(f"cat /proc/{pid}/attr/current"), "swarm-default (enforce)")
    assert m.sh(f"cat /proc/{pid}/cgroup").startswith("0::/swarm.slice/swarm-node.service/")


def check_backup(m):
    m.sh("swarm snapshot schedule --cron '0 0 29 2 *' /srv/backup >/root/recovery.key", 300)
    back_up(m, 1)


def check_restore(m):
    write_page(m, "damaged")
    m.sh("swarm volume restore pages", 300)
    same(m.until(GET, 120), "hello")


def check_upgrade(m):
    pid = m.sh(PROXY_PID)
    loop = f"while [ ! -e /tmp/stop ]; do {GET}; sleep 1; done >/tmp/responses 2>&1"
    m.sh(f"systemd-run --unit=client sh -c '{loop}'")
    m.sh("apt-get install -y /files/next.deb", 300)
    m.until(f"! {OLD_PROGRAMS}")
    m.until("swarm https status | grep -w serving")
    m.sh("touch /tmp/stop; while systemctl is-active -q client; do sleep 0.2; done")
    same(m.sh("sort -u /tmp/responses"), "hello", "responses during the upgrade")
    same(m.sh(PROXY_PID), pid, "the proxy's process")


def check_outdated_verifier(m):
    warning = "swarm node inspect self | grep 'with the previous swarm-htpasswd'"
    m.sh(f"! {warning}")
    m.sh("echo 'ann:{SHA}EfatjsUqKYSrqv18O1FlA3hcIHI=' | swarm secret create staff -")
    m.sh("swarm service update -d --route-add shop.test/staff,auth=staff shop")
    m.until(warning)
    m.sh("swarm service restart swarm-proxy", 300)
    m.until("! ls -l /proc/[0-9]*/exe 2>/dev/null | grep 'swarm-htpasswd (deleted)'", 120)
    m.until(f"! {warning}")
    same(m.until(GET, 120), "hello")


def check_reboot(m):
    m.shut_down("reboot")
    m.boot()
    same(m.until(GET, 180), "hello")
    m.until("swarm address ls | grep -w active")
    write_page(m, "changed")
    back_up(m, 2)
    assert "complete and intact" in m.sh("swarm snapshot verify --key-file /root/recovery.key", 300)


def check_purge(m):
    m.sh("apt-get purge -y swarmd", 200)
    m.until(f"! {PROXY_PID}", 20)
    same(m.sh(f"ip -o address show to {FLOATING}"), "", "the floating address")
    m.sh("test ! -e /var/lib/swarm")
    same(m.sh(". /root/recovery.key && "
              "restic --no-lock dump --path /volumes/pages latest /volumes/pages/index.html", 120), "changed")


def case(machines):
    m = machines.new(template=machines.template(with_programs(machines.default.system)))
    install(m)
    check_https(m)
    check_backup(m)
    check_restore(m)
    check_upgrade(m)
    check_outdated_verifier(m)
    check_reboot(m)
    check_purge(m)
