# SPDX-License-Identifier: Apache-2.0
"""A service without a label and an exclusive one keep their data on a worker through its reboot and through a power
failure of both machines, although the manager has room for them and starts first."""
from machine import same

TASK = 'trap exit TERM; hostname >>/data/starts; sync; while :; do sleep 1; done'
SERVICES = {"plain": "", "exclusive": "--label swarm.exclusive=true"}
WORKER_IS_DOWN = "swarm node ls | grep 'machine2.*Down'"


def expect_starts(manager, worker, count):
    for name in SERVICES:
        worker.until(f"[ $(wc -l </var/lib/swarm/volumes/{name}/_data/starts) -ge {count} ]", 240)
        manager.until(f"swarm service ps -f desired-state=running {name} | grep 'machine2 .*Running .*Running'", 120)
    same(manager.sh("swarm volume ls --quiet"), "", "the volumes of the manager")


def case(machines):
    manager = machines.with_package(lan=1)
    worker = machines.with_package(lan=2)
    for m in (manager, worker):
        m.connect_lan()
        m.sh("sync && systemctl restart swarmd")
    output = manager.sh("swarm init --advertise-addr 192.168.77.1 --availability pause")
    worker.sh(next(line.strip() for line in output.splitlines() if " join " in line))
    manager.sh("swarm load -i /files/web.tar")
    for name, label in SERVICES.items():
        manager.sh(f"swarm service create -d --name {name} {label} --mount source={name},target=/data "
                   f"web:1 sh -c '{TASK}'")
    expect_starts(manager, worker, 1)
    manager.sh("swarm node update --availability active machine1")

    worker.shut_down("reboot")
    manager.until(WORKER_IS_DOWN, 120)
    worker.boot()
    expect_starts(manager, worker, 2)

    worker.cut_power()
    manager.cut_power()
    manager.boot()
    manager.until(WORKER_IS_DOWN, 180)
    worker.boot()
    expect_starts(manager, worker, 3)
