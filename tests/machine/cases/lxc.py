# SPDX-License-Identifier: Apache-2.0
"""A node in an unprivileged LXC container that is configured like one of Proxmox VE. The VM is the second node."""
import shlex

import files
from machine import same
from systems import LXC_HOST

HOST, GUEST = "192.168.88.1", "192.168.88.2"
DIRECTORY = "/var/lib/lxc/node"
CONFIG = f"""
lxc.include = /usr/share/lxc/config/common.conf
lxc.include = /usr/share/lxc/config/userns.conf
lxc.idmap = u 0 100000 65536
lxc.idmap = g 0 100000 65536
lxc.rootfs.path = dir:{DIRECTORY}/rootfs
lxc.rootfs.options = idmap=container
lxc.mount.auto = sys:mixed
lxc.mount.entry = /files files none bind,ro,create=dir
lxc.mount.entry = {DIRECTORY}/state var/lib/swarm none bind,create=dir
lxc.apparmor.profile = generated
lxc.cgroup2.memory.max = 600M
lxc.net.0.type = veth
lxc.net.0.link = br0
lxc.net.0.flags = up
lxc.net.0.ipv4.address = {GUEST}/24
lxc.net.0.ipv4.gateway = {HOST}
"""
REQUIRED = """
lxc.apparmor.allow_nesting = 1
lxc.mount.entry = /dev/net/tun dev/net/tun none bind,create=file
lxc.prlimit.memlock = unlimited
"""
INSTALL = f"sh /files/install --init /files/swarmd.deb -- --advertise-addr {GUEST}"


def inside(command):
    # lxc-attach changes the owner of a file that is its standard output.
    return f"set -o pipefail; lxc-attach -n node -- sh -ec {shlex.quote(command)} 2>&1 | cat"


def refused(m, command, *reasons):
    status, output = m.run(inside(command), 120)
    assert status != 0 and all(reason in output for reason in reasons), output


def create(m):
    """The root is an idmapped copy of the VM's own. The state directory has shifted owners, as on Proxmox VE."""
    m.sh(f"""set -e
        ip link add br0 up type bridge; ip address add {HOST}/24 dev br0
        echo root:100000:65536 | tee -a /etc/subuid >>/etc/subgid
        mkdir -p {DIRECTORY}/rootfs; cd {DIRECTORY}/rootfs
        install -d -o 100000 -g 100000 ../state
        mkdir -p dev proc root run sys var/log; mkdir -m 1777 tmp var/tmp
        cp -al /usr /srv .; cp -a --parents /bin /sbin /lib /lib64 /etc /var/run /var/lib/{{apt,dpkg}} /var/cache .
        rm etc/fstab etc/network/interfaces etc/systemd/system/*.wants/{{test-shell,lxc*,apparmor}}.service
        echo guest >etc/hostname""", 600)


def start(m, config):
    m.sh(f"lxc-stop -n node -t 120; echo '{config}' >{DIRECTORY}/config; lxc-start -n node", 300)
    m.until(inside("systemctl is-active multi-user.target"), 240)


def check_refusal(m):
    start(m, CONFIG)
    refused(m, INSTALL, "nesting=1", "--dev0 /dev/net/tun")
    refused(m, "dpkg-deb -x /files/swarmd.deb /root/x; /root/x/usr/bin/swarmd", "nesting=1", "--dev0 /dev/net/tun",
            "lxc.prlimit.memlock")
    m.sh("lxc-stop -n node --kill")


def check_containers(m):
    same(m.sh(inside("swarm info -f '{{.MemTotal}} {{.CgroupVersion}}'")), f"{600 << 20} 2")
    m.sh(inside(r"swarm load -i /files/web.tar; mkdir /tmp/c; "
                r"printf 'FROM web:1\nRUN rm -r /www && mkdir /www && touch /www/new /dev/null\n' >/tmp/c/Dockerfile; "
                "swarm build -t built /tmp/c; "
                "swarm run -d --name one --init -m 32m --cpus 0.5 --ulimit memlock=-1 -v data:/www built"), 300)
    same(m.sh(inside("swarm exec -t one sh -c 'ls /www | cat; cd /sys/fs/cgroup; cat memory.max cpu.max'")).split(),
         ["new", str(32 << 20), "50000", "100000"])
    # LXC does not mount securityfs.
    assert "containers run without an AppArmor profile" in m.sh(inside("journalctl -u swarmd -o cat"))
    m.sh(inside("swarm exec one sh -c 'sleep 100 & kill $!'"))
    for options in "--privileged", "--network host --pid host --ipc host", "--pid container:one":
        m.sh(inside(f"swarm run --rm {options} web:1 true"))
    same(m.sh(inside("swarm stop one >/dev/null; swarm inspect -f '{{.State.ExitCode}}' one")), "143")
    refused(m, "swarm run --rm --oom-score-adj -900 web:1 true", "the score cannot be lowered")


def deploy(m):
    m.sh("apt-get install -y /files/swarmd.deb && swarm load -i /files/web.tar", 900)
    m.sh(f"swarm join --advertise-addr {HOST} --token {m.sh(inside('swarm join-token -q worker'))} {GUEST}:2377")
    m.sh(inside("swarm network create -d overlay net; echo word | swarm secret create key -"))
    for port, node in (8081, "guest"), (8082, "machine"):
        m.sh(inside(f"swarm service create -d --no-resolve-image --init --name on-{node} --network net -p {port}:80 "
                    f"--constraint node.hostname=={node} --secret src=key,target=/www/index.html web:1"))


def check_services(m):
    for port in 8081, 8082:
        same(m.answers(port, 240).strip(), "word")
        same(m.until(f"curl -sf -m 5 {GUEST}:{port}", 120), "word")
    fetch = "swarm exec $(swarm ps -qf name=on-) timeout 5 wget -qO- "
    same(m.until(inside(fetch + "on-machine"), 120), "word")
    same(m.until(fetch + "on-guest", 120), "word")


def case(machines):
    m = machines.new(template=machines.template(LXC_HOST, {"install": f"{files.TOP}/deploy/install"}))
    create(m)
    check_refusal(m)
    start(m, CONFIG + REQUIRED)
    m.sh(inside(INSTALL), 900)
    same(m.sh(inside("swarmd --check")), "[]")
    check_containers(m)
    deploy(m)
    check_services(m)
    start(m, CONFIG + REQUIRED)
    check_services(m)
    machines.end(m)
