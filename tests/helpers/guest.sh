#!/bin/sh
# shellcheck shell=dash disable=SC2045,SC2046
# guest.sh - what runs inside the machine of vm.py: pure cgroup v2, no IPv6, no systemd, no other machine.
#
# Each part prints "@@ pass NAME" or "@@ fail NAME REASON"; the host reads those lines.
export PATH=/swarm/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C
CG=/sys/fs/cgroup
S=/run/swarm/swarm.sock
ADDR=192.168.77.1

prepare() {
    mount -t proc proc /proc
    mount -t sysfs sys /sys
    mount -t devtmpfs dev /dev 2>/dev/null
    mkdir -p /dev/pts /dev/shm
    mount -t devpts devpts /dev/pts
    # the programs may have been built somewhere below /tmp: what leads to them stays
    mkdir -p /mnt
    mount -t tmpfs tmp /mnt
    cp -a /tmp/. /mnt/
    mount --move /mnt /tmp
    mount -t tmpfs run /run
    mount -t cgroup2 cgroup2 $CG
    for m in overlay tun veth bridge vxlan nf_tables; do modprobe $m; done
    echo 1 >/proc/sys/net/ipv4/ip_forward
    ip link set lo up
    ip link add up0 type bridge
    ip addr add $ADDR/24 dev up0
    ip link set up0 up
    mkdir -p /run/netns
}

fail() {
    echo "@@ fail $part $*"
    for s in $(swarm service ls -q 2>/dev/null); do swarm service ps --no-trunc $s; done
    exit 1
}

# Waits until the command succeeds; its last output is shown when it does not.
until_true() { # seconds command...
    local n=$(($1 * 5))
    shift
    while [ $n -gt 0 ]; do
        "$@" >/tmp/until 2>&1 && return 0
        n=$((n - 1))
        sleep 0.2
    done
    cat /tmp/until
    return 1
}

cg_of() { # the cgroup of the first task of service $1
    local id
    id=$(swarm ps -q --no-trunc --filter "label=com.docker.swarm.service.name=$1" | head -n 1)
    [ -n "$id" ] && echo "$CG/swarm/$id"
}

running() { # service count
    [ "$(swarm service ps --filter desired-state=running --format '{{.CurrentState}}' "$1" |
        grep -c ^Running)" = "$2" ]
}

start_swarmd() {
    swarmd </dev/null >>/tmp/swarmd.log 2>&1 &
    echo $! >/tmp/swarmd.pid
    until_true 60 curl -sf --max-time 2 --unix-socket $S http://swarm/_ping || fail "swarmd did not respond to /_ping"
}

node_starts() {
    start_swarmd
    [ "$(curl -s --unix-socket $S http://swarm/v1.44/info | grep -o '"CgroupVersion":"2"')" ] ||
        fail "info does not say cgroup version 2"
    # emulation is slow: a restart must not look like a lost node
    swarm swarm init --advertise-addr $ADDR --dispatcher-heartbeat 1m || fail "swarm init"
    until_true 20 sh -c 'swarm node ls | grep -q Leader' || fail "no leader"
    [ "$(ps -o user,comm | awk '$2 == "swarm-manager" { print $1 }')" = swarm ] ||
        fail "swarm-manager does not run as user swarm"
}

image_comes() {
    tar -C /image -cf - . | swarm image import - busybox:1 || fail "image import"
    swarm image ls | grep -q busybox || fail "image ls"
}

limits_hold() {
    swarm network create -d overlay encrypted || fail "network create"
    swarm network create -d overlay -o encrypted=false plain || fail "network create"
    swarm service create --detach --name web --replicas 1 --limit-cpu 0.5 --limit-memory 48M \
        --limit-pids 20 --publish 8090:80 --network encrypted --network plain \
        busybox:1 httpd -f -h /www || fail "service create"
    until_true 30 running web 1 || fail "web does not run"
    cg=$(cg_of web)
    [ -d "$cg" ] || fail "no cgroup '$cg'"
    [ "$(cat "$cg/memory.max")" = 50331648 ] || fail "memory.max is $(cat "$cg/memory.max")"
    [ "$(cat "$cg/cpu.max")" = "50000 100000" ] || fail "cpu.max is $(cat "$cg/cpu.max")"
    [ "$(cat "$cg/pids.max")" = 20 ] || fail "pids.max is $(cat "$cg/pids.max")"
    [ -n "$(cat "$cg/cgroup.procs")" ] || fail "the container is not in its cgroup"
    pid=$(head -n 1 "$cg/cgroup.procs")
    [ "$(cut -d: -f3 /proc/"$pid"/cgroup)" = "/swarm/${cg##*/}" ] || fail "$(cat /proc/"$pid"/cgroup)"
}

published_port_answers() {
    until_true 20 curl -sf --max-time 3 http://$ADDR:8090/ || fail "no answer on $ADDR:8090"
    [ "$(cat /tmp/until)" = "hello from cgroup2" ] || fail "it says: $(cat /tmp/until)"
}

overlays_work_without_ipv6() {
    [ ! -e /proc/sys/net/ipv6 ] || fail "the kernel has IPv6"
    pid=$(head -n 1 "$(cg_of web)/cgroup.procs")
    for name in web.encrypted web.plain; do
        until_true 4 timeout 5 nsenter -t "$pid" -m -n wget -qO- http://$name/ || fail "no answer from $name"
    done
}

# The cgroups "programs", "netd" and "manager" contain the swarm daemons and are not containers.
containers() { find $CG/swarm -mindepth 1 -maxdepth 1 -type d ! -name programs ! -name netd ! -name manager; }
has_containers() { [ "$(containers | wc -l)" = "$1" ]; }

scales() {
    swarm service scale --detach web=4 || fail scale
    until_true 30 running web 4 || fail "4 tasks do not run"
    [ "$(containers | wc -l)" = 4 ] || fail "cgroups: $(ls $CG/swarm)"
    swarm service scale --detach web=2 || fail scale
    until_true 30 running web 2 || fail "2 tasks do not run"
    until_true 30 has_containers 2 ||
        fail "cgroups stay: $(ls $CG/swarm)"
}

restart_touches_no_task() {
    before=$(for c in $(containers); do cat "$c/cgroup.procs"; done | sort)
    kill -9 "$(cat /tmp/swarmd.pid)"
    sleep 1
    start_swarmd
    until_true 30 running web 2 || fail "tasks are lost"
    [ "$(for c in $(containers); do cat "$c/cgroup.procs"; done | sort)" = "$before" ] || fail "other processes than before"
    curl -sf --max-time 3 http://$ADDR:8090/ >/dev/null || fail "the port does not answer"
}

devices_are_refused() {
    pid=$(head -n 1 "$(cg_of web)/cgroup.procs")
    nsenter -t "$pid" -m mknod /kmsg c 1 11 || fail "cannot make the node"
    # from inside the container's cgroup, as its own processes are
    sh -c "echo \$\$ >$(cg_of web)/cgroup.procs; nsenter -t $pid -m sh -c 'echo x >/dev/null' &&
        ! nsenter -t $pid -m sh -c 'head -c 1 /kmsg' 2>/tmp/refused" || fail "a device is open that should not be"
    grep -q 'not permitted' /tmp/refused || fail "$(cat /tmp/refused)"
}

out_of_memory_is_told() {
    swarm service create --detach --name hog --limit-memory 16M --restart-condition none \
        busybox:1 sh -c 'tail /dev/zero' || fail "service create"
    until_true 40 sh -c "swarm service ps --no-trunc hog | grep -q 'non-zero exit (137): out of memory'" ||
        fail "$(swarm service ps --no-trunc hog)"
    swarm service ps hog | grep -q Failed || fail "$(swarm service ps hog)"
}

fork_limit_holds() {
    swarm service create --detach --name forks --limit-pids 5 --restart-condition none \
        busybox:1 sh -c '(for i in 1 2 3 4 5 6 7 8; do sleep 100 & done); exec tail -f /dev/null' || fail "service create"
    until_true 30 sh -c "[ \"\$(grep -s 'max [1-9]' $CG/swarm/*/pids.events)\" ]" || fail "nobody hit pids.max"
}

nothing_stays() {
    swarm service rm web hog forks || fail "service rm"
    until_true 40 has_containers 0 || fail "cgroups stay: $(ls $CG/swarm)"
    until_true 20 sh -c '[ -z "$(ps -o comm | grep swarm-shim)" ]' || fail "shims stay"
    until_true 20 sh -c '[ -z "$(ls /var/lib/swarm/containers 2>/dev/null)" ]' || fail "bundles stay: $(ls /var/lib/swarm/containers)"
    swarm swarm leave --force || fail leave
    kill "$(cat /tmp/swarmd.pid)"
    # swarm-netd goes on: it serves containers that outlive swarmd
    until_true 20 sh -c '! ps -o comm | grep -qE "^swarm(d|-manager|-shim)"' || fail "$(ps -o pid,comm | grep swarm)"
}

unit() { # program
    timeout 100 "/swarm/tests/$1" >/tmp/unit.log 2>&1 || {
        cat /tmp/unit.log
        fail "exit status $?"
    }
    grep -E 'SKIPPED|PASSED' /tmp/unit.log
}

run() { # part command...
    part=$1
    shift
    echo "@@ begin $part $(cut -d' ' -f1 /proc/uptime)"
    if ("$@"); then
        echo "@@ pass $part"
    elif [ -s /tmp/swarmd.log ]; then # what follows stands on it
        tail -n 30 /tmp/swarmd.log
        exit 1
    fi
}

prepare
for t in $(ls /swarm/tests); do
    [ "$t" = sandbox_probe ] || run "unit_$t" unit "$t"
done
for part in node_starts image_comes limits_hold published_port_answers overlays_work_without_ipv6 scales \
    restart_touches_no_task devices_are_refused out_of_memory_is_told fork_limit_holds nothing_stays; do
    run $part $part
done
echo "@@ end $(cut -d' ' -f1 /proc/uptime)"
