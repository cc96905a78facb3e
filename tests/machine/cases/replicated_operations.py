# SPDX-License-Identifier: Apache-2.0
"""One volume is converted, enlarged, moved, drained, exported, backed up, restored, mounted without swarm and converted
back, and keeps its files. ufw is active on one VM. Only the two copies can use the connection, which is encrypted."""
import subprocess

from drbd_cluster import cluster
from drbd_host import SWITCH, host, wait_for
from drbd_node import IMAGES
from machine import same

LIST = "stat -c '%n %a %u %h %Y' a b link && cat a"
TASK = "trap exit TERM; sleep 9999 & wait"
# Prints whether a MiB of large frames on an interface contains the text.
CAPTURE = """import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
s.bind((sys.argv[1], 3)); s.settimeout(60); print(flush=True); data = b''
while len(data) < 1 << 20:
    frame = s.recv(65536); data += frame if len(frame) > 1000 else b''
print(b'plaintext' in data)"""


def in_task(node, script):
    return node.until(f'swarm exec -w /data $(swarm ps -q -f name=^app) sh -c "{script}"', 120)


def check_files(node):
    same(in_task(node, LIST), "a 640 7 2 1000\nb 640 7 2 1000\nlink 777 0 1 1000\nfirst")


def convert_to_replicated(c):
    one, two = c.nodes
    two.sh("ufw allow 2377,7946/tcp && ufw allow 4789/udp && ufw --force enable", 300)
    one.sh("swarm volume create files && cd /var/lib/swarm/volumes/files/_data && echo first >a && ln a b && "
           "ln -s a link && chown 7 a && chmod 640 a && touch -h -d @1000 a link")
    wait_for("the volume", lambda: "files" in c.swarm("volume", "ls", "--all-nodes"))
    c.swarm("service", "create", "-d", "--no-resolve-image", "--name", "app", "--publish", "0.0.0.0:8081:80",
            "--mount", "source=files,target=/data", "web:1", "sh", "-c", TASK)
    check_files(one)
    c.swarm("volume", "convert", "--size", "32M", "files", "replicated")
    c.wait_state("files", primary=one)
    one.until("test ! -e /var/lib/swarm/volumes/files")
    check_files(one)
    in_task(one, "grep '^/dev/drbd.* /data .*nodev' /proc/mounts")
    assert "only services and jobs" in two.run("swarm run --rm -v files:/data web:1 true")[1]


def connection_is_private(c):
    primary, standby = c.wait_state("files")
    with subprocess.Popen([*SWITCH, "python3", "-c", CAPTURE, standby.name], stdout=subprocess.PIPE, text=True) as tap:
        tap.stdout.readline()
        in_task(primary, "yes plaintext | head -c 3000000 >text && sync text")
        same(tap.communicate(timeout=60)[0].strip(), "False", "plaintext on the network")
    # DRBD does not listen while it is connected, so a SYN that got through would be refused instead of timing out.
    peer, listener = (primary.sh(f"nft list chain ip swarm {chain} | sed -n 's/.* dnat to //p'").split()[-1]
                      for chain in ("drbd_out", "drbd_pre"))
    for target in listener, listener.replace("127.82.", "127.83."):
        same(primary.run(f"timeout 2 busybox nc {target.replace(':', ' ')}")[0], 124, f"a local process to {target}")
    assert "timed out" in in_task(primary, f"nc -w 2 {peer.replace(':', ' ')} 2>&1; true")


def enlarge(c):
    primary, _ = c.wait_state("files")
    c.swarm("volume", "resize", "files", "48M")
    wait_for("the new size", lambda: c.volume("files")["Capacity"] > 36 << 20)
    in_task(primary, f"fallocate -l {c.volume('files')['Capacity'] - (4 << 20)} large")
    wait_for("a nearly full volume", lambda: c.volume("files")["NearlyFull"])
    in_task(primary, "rm -f large text")
    assert "not supported" in primary.run(f"fstrim {primary.mount_point('files')}")[1]
    c.compare_copies("files")


def enlarge_with_one_copy(c):
    primary, standby = c.wait_state("files")
    standby.sh("systemctl stop swarm-node", 120)
    c.wait_state("files", "single")
    before = c.volume("files")["Capacity"]
    c.swarm("volume", "resize", "files", "64M")
    wait_for("the new size", lambda: c.volume("files")["Capacity"] > before + (12 << 20))
    # A little data behind a file that fills the former size.
    in_task(primary, f"fallocate -l {before} large && yes | head -c 2000000 >text && sync text")
    standby.sh("systemctl start swarmd", 120)
    c.compare_copies("files")
    in_task(primary, "rm -f large text")


def move_and_drain(c):
    primary, standby = c.wait_state("files")
    c.swarm("volume", "move", "files", standby.name)
    check_files(standby)
    c.swarm("node", "update", "--availability", "drain", standby.name)
    check_files(primary)
    c.swarm("node", "update", "--availability", "active", standby.name)


def export_and_import(c):
    primary, standby = c.wait_state("files")
    refusal = standby.sh("curl -sS -X POST --unix-socket /run/swarm/swarm.sock http://swarm/volumes/files/export")
    assert f"node {primary.name}" in refusal, refusal
    standby.sh("swarm volume export files >files.tar")
    in_task(primary, "rm -f a")
    standby.sh("swarm volume import --force --replace files <files.tar")
    check_files(primary)


def back_up_and_restore(c):
    primary, _ = c.wait_state("files")
    host("mkdir", "-p", f"{c.machines.folder}/backups")
    c.swarm("snapshot", "schedule", "--cron", "0 0 29 2 *", f"{c.machines.folder}/backups")
    c.swarm("snapshot", "create", seconds=300)
    in_task(primary, "echo second >a")
    c.swarm("volume", "restore", "files", seconds=300)
    check_files(primary)
    same(primary.sh("cat /var/lib/swarm/volumes/files.replaced-*/_data/a"), "second")


def mount_without_swarm(c):
    """The commands are those of the manual."""
    _, standby = c.wait_state("files")
    standby.sh("systemctl stop swarm-node && ! grep cs: /proc/drbd", 120)
    same(standby.sh(f"cp {standby.image('files')} /var/tmp/copy.img && mount -o loop,nodev /var/tmp/copy.img /mnt && "
                    "cat /mnt/_data/a && umount /mnt"), "first")
    c.wait_state("files", "single")


def promote_the_stale_copy(c):
    primary, standby = c.wait_state("files", "single")
    in_task(primary, "echo lost >a && sync a")
    primary.sh("systemctl stop swarm-node", 120)
    standby.sh("systemctl start swarmd", 120)
    standby.until(f"swarm volume promote --accept-data-loss {standby.name}/files", 120)
    check_files(standby)
    primary.sh("systemctl start swarmd", 120)
    c.compare_copies("files")
    check_files(standby)


def convert_to_local(c):
    primary, _ = c.wait_state("files")
    c.swarm("volume", "convert", "files", "local")
    c.each(lambda node: node.until(f"! grep -sx files {IMAGES}/*/name"))
    check_files(primary)
    same(primary.sh("cat /var/lib/swarm/volumes/files/_data/a"), "first")


def purge(c):
    c.service("last", "last", "16M", TASK)
    primary, _ = c.wait_state("last")
    primary.until("swarm ps | grep last")
    c.compare_copies("last")
    primary.sh("dpkg --purge swarmd", 300)
    same(primary.run("grep cs: /proc/drbd; grep drbd /proc/mounts; losetup; iptables -S | grep -F 127.82")[1], "")


STEPS = (convert_to_replicated, connection_is_private, enlarge, enlarge_with_one_copy, move_and_drain,
         export_and_import, back_up_and_restore, mount_without_swarm, promote_the_stale_copy, convert_to_local, purge)


def case(machines):
    with cluster(machines) as c:
        for step in STEPS:
            step(c)
