# SPDX-License-Identifier: Apache-2.0
"""A service's volume moves to a second machine, and is imported on it through the manager. A power failure of that
machine right after either command loses no file. A move continues after a power failure of its target."""
from machine import same
from volume_files import fill, listing

# The last write comes after the first pass of the copy, and is not synced. The file "hold" delays the stop.
TASK = """trap "while [ -e /data/hold ]; do sleep 1; done; echo stopped >>/data/log; exit" TERM
while :; do sleep 1; done"""
DATA = "/var/lib/swarm/volumes/data/_data"
STAGES = "swarm volume moves --format '{{.Target}} {{.Stage}}'"
RUNNING = "swarm service ps -f desired-state=running --format '{{.Node}} {{.CurrentState}}' db"


def case(machines):
    one = machines.with_package(lan=1)
    two = machines.with_package(lan=2)
    for m in (one, two):
        m.connect_lan()
        m.sh("sync && systemctl restart swarmd")
    said = one.sh("swarm init --advertise-addr 192.168.77.1")
    one.sh("docker load -i /files/web.tar")
    one.sh("swarm service create -d --name db --label swarm.lost-volume=wait --mount source=data,target=/data "
           f"--stop-grace-period 10m web:1 sh -c '{TASK}'")
    one.until(f"{RUNNING} | grep 'machine1 Running'", 120)
    two.sh(next(line.strip() for line in said.splitlines() if " join " in line))
    one.until("docker node ls | grep -c Ready | grep -x 2")
    fill(one, "data")
    files = listing(one, "data")
    one.sh("swarm volume export -o /root/data.tar data", 120)

    one.sh("swarm volume move data machine2", 240)
    two.cut_power()
    two.boot()
    same(listing(two, "data"), files, "the moved volume after the power failure")
    same(two.sh(f"cat {DATA}/log"), "stopped")
    two.until("docker ps -f volume=data | grep db.1", 240)
    one.until(f"{RUNNING} | grep 'machine2 Running'", 120)
    same(one.until("swarm volume ls --all-nodes --quiet"), "machine2/data")

    one.sh("swarm volume import -i /root/data.tar machine2/restored", 120)
    two.cut_power()
    two.boot()
    same(listing(two, "restored"), files, "the imported volume after the power failure")

    # The target is the only manager, so no node is declared down while it is off.
    two.until("docker ps -f volume=data | grep db.1", 240)
    one.until(f"{RUNNING} | grep 'machine2 Running'", 120)
    two.sh(f"touch {DATA}/hold")
    one.sh("swarm volume move --detach data machine1")
    one.until(f"{STAGES} | grep 'machine1 stopping'", 120)
    one.cut_power()
    one.boot()
    two.sh(f"rm {DATA}/hold")
    same(one.until(f"{STAGES} | grep -E 'machine1 (complete|aborted)'", 180), "machine1 complete")
    same(listing(one, "data"), files, "the volume after the interrupted move")
    same(one.sh(f"cd {DATA} && ls && cat log").split(), ["files", "log", "stopped", "stopped"])
    one.until(f"{RUNNING} | grep 'machine1 Running'", 120)
    same(one.until("swarm volume ls --all-nodes --quiet").split(), ["machine1/data", "machine2/restored"])
