# SPDX-License-Identifier: Apache-2.0
"""Containers keep their limits when a property of swarm-node.service is set, the default CPU shares are the default
weight, swarm-netd and swarm-manager have 100 times that weight, and --cgroupns host leaves the host's mount options
alone. A container that leaks processes leaves some for the host, and it and OOM kills are reported. The HTTPS
proxy has the OOM score of swarmd."""
from machine import same

OPTIONS = "findmnt -no FS-OPTIONS /sys/fs/cgroup"
UNIT = "/sys/fs/cgroup/swarm.slice/swarm-node.service"


def check_weights(m):
    for name in ("netd", "manager"):
        m.until(f"grep -x swarm-{name} /proc/$(cat {UNIT}/{name}/cgroup.procs)/comm")
        same(m.sh(f"cat {UNIT}/{name}/cpu.weight"), "10000", f"the weight of swarm-{name}")


def check_daemons_at_the_limit(m):
    m.sh(f"echo 1 >{UNIT}/pids.max && kill -KILL $(cat {UNIT}/netd/cgroup.procs {UNIT}/manager/cgroup.procs)")
    m.until("swarm node update --label-add limit=reached $(swarm node ls -q)", 60)
    check_weights(m)
    m.sh(f"grep -x packets /proc/$(cat {UNIT}/netd/cgroup.procs)/task/*/comm")
    m.sh(f"grep -x 1 {UNIT}/pids.max && echo max >{UNIT}/pids.max")


def check_process_leak(m):
    threads = m.sh("sysctl -n kernel.threads-max")
    m.sh("docker run -d --init --name db --health-cmd true --health-interval 1s web:1")
    m.until("docker ps | grep -F '(healthy)'")
    m.sh("sysctl kernel.threads-max=1600")
    m.until(f"grep -x 1440 {UNIT}/pids.max")
    # The orphans become zombies of PID 1, which never waits.
    m.sh("docker run -d --name leaker --entrypoint sh web:1 -c "
         "'(for i in $(seq 2000); do (true &); done) & exec sleep 900'")
    m.until("swarm status | grep 'container leaker has'", 300)
    m.until("docker logs leaker 2>&1 | grep fork", 120)
    m.sh("docker ps | grep -F '(healthy)'")
    check_daemons_at_the_limit(m)
    m.sh(f"docker rm -f leaker db && sysctl kernel.threads-max={threads}")
    m.until(f"test $(cat {UNIT}/pids.max) -gt 1440")


def check_oom_kill(m):
    m.sh("docker run -d --name worker -m 16m --memory-swap 16m --entrypoint sh web:1 -c "
         "'dd if=/dev/zero of=/dev/null bs=64M count=1; sleep 900'")
    m.until("swarm node inspect self | grep 'killed processes in container worker'")
    m.sh("docker rm -f worker")


def check_proxy_score(m):
    """A script replaces HAProxy, which this system lacks."""
    m.sh("printf '%s\\n' '#!/usr/bin/sh' 'echo HAProxy version 2.6.0' 'test $1 = -v || exec /usr/bin/sleep 4321' "
         ">/usr/local/sbin/haproxy && chmod 755 /usr/local/sbin/haproxy && systemctl restart swarmd")
    m.until("swarm https enable --detach")
    same(m.until("cat /proc/$(pgrep -ofx '/usr/bin/sleep 4321')/oom_score_adj"), "-500", "the proxy's score")
    m.sh("swarm https disable --force && rm /usr/local/sbin/haproxy")


def case(machines):
    m = machines.node()
    options = m.sh(OPTIONS)
    assert "nsdelegate" in options
    made = m.sh("docker run -d --init --cgroupns host -m 64m --cpus 0.5 --cpu-shares 1024 --pids-limit 40 web:1")
    same(m.sh(OPTIONS), options, "the host's mount options")
    limits = f"cd {UNIT}/{made} && cat memory.max cpu.max cpu.weight pids.max"
    expected = "67108864\n50000 100000\n100\n40"
    same(m.sh(limits), expected)
    check_weights(m)

    m.sh("systemctl set-property --runtime swarm-node.service MemoryMax=800M")
    m.until(f"grep -x 838860800 {UNIT}/memory.max")
    same(m.sh(limits), expected, "the limits after set-property")
    m.sh("systemctl daemon-reload && systemctl set-property --runtime swarm-node.service MemoryMax=infinity")
    m.until(f"grep -x max {UNIT}/memory.max")
    same(m.sh(limits), expected, "the limits after daemon-reload")
    check_weights(m)
    m.sh(f"docker rm -f {made} && systemctl revert swarm-node.service")
    check_process_leak(m)
    check_oom_kill(m)

    m.sh("systemctl stop swarm-node.service && systemctl start swarmd.service")
    check_weights(m)
    check_proxy_score(m)
