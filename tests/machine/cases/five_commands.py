# SPDX-License-Identifier: Apache-2.0
"""Five commands take three VMs that have none of the packages to HTTPS, a replicated volume, backups and alerts.

Each machine in turn then loses its power. Meanwhile the same context changes a service and lists the backups, the
other two machines serve the site, the volume is in use again, and an alert names the machine. At the end,
planned_reboot.py reboots all of them."""
import json
import pathlib
import time
import types

import planned_reboot
import ssh_site
from drbd_host import wait_for
from helpers import five_commands, webhooks
from helpers.releases import assemble, make_key
from helpers.tutorial_steps import web_server
from machine import same
from ssh_site import POLL_S

VOLUME = "{driver: replicated, driver_opts: {size: 32M}}"  # after a power cut, both nodes read all of it
IN_DB = "swarm exec $(swarm ps -qf name=book_db) /bin/busybox sh -c "


def prepare(server):
    same(server.run("for p in swarmd haproxy restic drbdsetup; do command -v $p; done")[1], "", "installed programs")
    # A DHCP client would replace the file at the next boot.
    server.sh(f"{five_commands.USE_NAME_SERVER}; chattr +i /etc/resolv.conf; sync")


def check_records(site):
    nodes = json.loads(site.laptop("swarm node inspect node1 node2 node3"))
    for node in nodes:
        software = node["Description"]["Software"]
        assert all(software[name].get("Version") for name in ("HAProxy", "Restic", "DRBDUtils")), software
        assert software["DRBD"]["Version"].startswith("8.4.") and not software["RebootRequired"], software
    same([node["Spec"]["Role"] for node in nodes], ["manager"] * 3, "roles")


def in_db(servers, script):
    """Runs a script in the task that has the volume, on whichever of these machines that is."""
    def attempt():
        results = (server.run(f"{IN_DB}'{script} && echo done'", 120) for server in servers)
        return next((output for status, output in results if status == 0), None)

    return wait_for("the task with the volume", attempt, 600, POLL_S).split()[:-1]


def wait_healed(site):
    for command in ("[ $(swarm node ls | grep -cE 'Ready.*(Leader|Reachable)') = 3 ]",
                    "swarm volume ls --all-nodes | grep 'book_data .*standby, protected'",
                    "swarm route ls | grep -w 3/3"):
        wait_for(command, lambda command=command: site.laptop(f"{command}; echo done"), 900, POLL_S)


def cut_power(site, scenario, servers, server):
    name, others = f"node{server.host_number}", [other for other in servers if other is not server]
    written = in_db(servers, f"echo {name} >>/data/log && /bin/busybox sync && /bin/busybox cat /data/log")
    alerts = len(scenario.webhook.requests)
    server.cut_power()
    began = time.monotonic()
    # It is repeated, because the election may take longer in emulation than a request waits.
    wait_for("the context", lambda: site.laptop(f"swarm service update --detach --label-add off={name} book_web"),
             300, 2)
    print(f"{name}: the context worked again after {time.monotonic() - began:.0f} s", flush=True)
    scenario.check_site([f"192.168.150.{other.host_number}" for other in others])
    same(in_db(others, "/bin/busybox cat /data/log"), written, "the volume")
    wait_for("an alert", lambda: any(name in r.body for r in scenario.webhook.requests[alerts:]), 600)
    assert "complete" in site.laptop("swarm snapshot ls --format '{{.State}}'")
    server.boot()
    wait_healed(site)


def check(site, scenario, release):
    servers = site.add_servers(1, 2, 3)
    for server in servers:
        prepare(server)
    scenario.start_servers()
    scenario.write_project(f"{site.template.base}/busybox", VOLUME)

    began = time.monotonic()
    scenario.install_client(release)
    output = scenario.init("--timeout 10m")
    print(f"{output}init took {time.monotonic() - began:.0f} s", flush=True)
    assert "Swarm initialized with 3 managers" in output and "swarm node install" not in output
    check_records(site)
    scenario.use_the_cluster()
    print(f"all commands took {time.monotonic() - began:.0f} s", flush=True)

    context = site.laptop("swarm context show")
    wait_healed(site)
    for server in servers:
        cut_power(site, scenario, servers, server)
    same(site.laptop("swarm context show"), context, "the context")
    site.laptop("swarm snapshot create")


def case(machines):
    with ssh_site.site(machines, empty=True) as site:
        folder, lab = pathlib.Path(site.folder), types.SimpleNamespace(name=ssh_site.NAME)
        with web_server(ssh_site.NAMESPACE, ssh_site.LAPTOP, 8001, folder / "release") as web, \
                five_commands.Scenario(lab, lambda script: site.laptop(script, 3600), f"{site.home}/project",
                                       "/root/project", 600) as scenario:
            assemble(folder / "release", web.url, make_key(folder / "key"), machines.packages.current("amd64"),
                     machines.packages.client())
            planned_reboot.make_disk(site)
            check(site, scenario, web.url)
            # With a webhook, the end of the warning about the kernel without DRBD would be sent during the reboot.
            site.laptop("swarm alert rm phone")
            with webhooks.serve(lab, planned_reboot.WEBHOOK_PORT) as alerts:
                planned_reboot.check(site, alerts)
