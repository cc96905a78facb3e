# SPDX-License-Identifier: Apache-2.0
"""A managed volume plugin and its mount survive a restart of swarmd and a package upgrade. A reboot stops the
container, unmounts the volume and then stops the plugin. A purge deletes no data in a volume that is still mounted."""
import json

from machine import same

CONFIG = {"entrypoint": ["/bin/busybox", "sh", "/main"], "propagatedMount": "/mnt",
          "interface": {"socket": "bind.sock", "types": ["docker.volumedriver/1.0"]},
          "linux": {"capabilities": ["CAP_SYS_ADMIN"]}, "network": {"type": "host"},
          "mounts": [{"source": "/srv/remote", "destination": "/remote", "type": "bind"}]}
MAIN = """trap 'echo plugin-stop >>/remote/log; exit' TERM
echo plugin-start >>/remote/log
socat -t 30 UNIX-LISTEN:/run/docker/plugins/bind.sock,fork 'EXEC:/bin/busybox sh /request' &
wait"""
# The only volume is a bind mount from the root file system, which "rm --one-file-system" would enter.
REQUEST = r"""read -r _ path _
reply='{"Implements": ["VolumeDriver"], "Mountpoint": "/mnt/data",
        "Volume": {"Name": "data"}, "Volumes": [{"Name": "data"}]}'
case $path in
    *.Mount) mkdir -p /mnt/data && mount -o bind /remote /mnt/data && echo mount >>/remote/log ;;
    *.Unmount) [ ! -e /remote/busy ] && umount /mnt/data && echo unmount >>/remote/log ;;
esac || { echo failed >>/remote/log; reply='{"Err": "failed"}'; }
printf 'HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s' ${#reply} "$reply"
cat >/dev/null"""
TASK = 'trap "sleep 2; echo task-stop >>/v/log; exit" TERM; echo task-start >>/v/log; sleep 9999 & wait'
START = ["plugin-start", "mount", "task-start"]


def install_plugin(m):
    m.sh("mkdir -p /srv/remote /tmp/plugin/rootfs && cd /tmp/plugin/rootfs && dpkg-deb -x /srv/debian/socat_*.deb . && "
         "cp --parents /bin/busybox $(ldd usr/bin/socat | grep -o '/[^ ]*') .")
    for name, text in (("config.json", json.dumps(CONFIG)), ("rootfs/main", MAIN), ("rootfs/request", REQUEST)):
        m.sh(f"cat >/tmp/plugin/{name} <<'END'\n{text}\nEND")
    m.sh("swarm plugin create bind /tmp/plugin && swarm plugin enable bind", 180)


def expect(m, events, when):
    """Waits for as many events, compares them and empties the log."""
    m.until(f"cat /srv/remote/log && [ $(wc -l </srv/remote/log) -ge {len(events)} ]", 120)
    same(m.sh("cat /srv/remote/log && : >/srv/remote/log").split(), events, when)


def case(machines):
    m = machines.node()
    install_plugin(m)
    m.sh(f"swarm service create -d --name user --mount src=data,dst=/v,volume-driver=bind web:1 sh -c '{TASK}'")
    expect(m, START, "the first start")

    for command in ("systemctl restart swarmd", "dpkg -i /files/next.deb"):
        m.sh(command, 300)
        m.until("swarm info | grep bind:latest")
        m.until("swarm exec $(swarm ps -q) sh -c 'echo write >>/v/log'")
        expect(m, ["write"], command)
        same(m.sh("grep -c '/plugins/mounts/.*/data ' /proc/mounts"), "1", "mounts of the volume")

    m.shut_down("reboot")
    m.boot()
    expect(m, ["task-stop", "unmount", "plugin-stop", *START], "a reboot")

    m.sh("touch /srv/remote/busy && dpkg --purge swarmd", 300)
    expect(m, ["task-stop", "failed", "plugin-stop"], "a purge")
    same(m.sh("ls /srv/remote").split(), ["busy", "log"], "the volume's files")
    same(m.sh("pgrep -l 'socat|swarm'; grep swarm /proc/mounts; find /var/lib /run -name swarm"), "", "left behind")
    machines.end(m)
