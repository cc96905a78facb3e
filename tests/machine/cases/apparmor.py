# SPDX-License-Identifier: Apache-2.0
"""Containers run with the default AppArmor profile, a custom one or none, and the profile is enforced."""
import json

from machine import same

OURS = "swarm-default (enforce)"
LABEL = "cat /proc/self/attr/current"


def refused(m, command, why):
    status, said = m.run(command)
    assert status != 0 and why in said, said


def check_profile_selection(m):
    assert "name=apparmor" in m.sh("docker info -f '{{.SecurityOptions}}'")
    m.sh("docker run -d --name one --init --security-opt no-new-privileges web:1")
    same(m.sh(f"docker exec one {LABEL} /proc/1/attr/current").splitlines(), [OURS, OURS])
    same(m.sh("docker stop one >/dev/null; docker inspect -f '{{.AppArmorProfile}} {{.State.ExitCode}}' one"),
         "swarm-default 143")
    for options, label in (("--privileged", "unconfined"), ("--security-opt apparmor=unconfined", "unconfined"),
                           ("--security-opt apparmor=docker-default", OURS), ("-l swarm.userns=remap", OURS)):
        same(m.sh(f"docker run --rm {options} web:1 {LABEL}"), label, options)
    for mode, label in (("default", OURS), ("disabled", "unconfined")):
        spec = {"Name": mode, "TaskTemplate": {"ContainerSpec": {
            "Image": "web:1", "Privileges": {"AppArmor": {"Mode": mode}}}}}
        m.sh(f"curl -sf --unix-socket /run/swarm/swarm.sock --json '{json.dumps(spec)}' localhost/services/create")
        same(m.until(f"docker exec $(docker ps -qf name={mode}) {LABEL}"), label, mode)


def check_enforcement(m):
    """The profile restricts even a privileged container. The files are only opened, never written."""
    tries = ("mount -t tmpfs x /tmp && echo mount; true >>/proc/sys/kernel/hostname && echo proc; "
             "true >>/sys/class/net/lo/mtu && echo sys; true >>/proc/sys/net/core/somaxconn && echo net")
    for profile, done in (("unconfined", ["mount", "proc", "sys", "net"]), ("swarm-default", ["net"])):
        same(m.sh(f"docker run --rm --privileged --security-opt apparmor={profile} web:1 sh -c '{tries}' "
                  "2>/dev/null").split(), done, profile)


def check_stacked_label(m):
    """With a stacked label, processes can signal each other, but not those of the host."""
    stacked = "aa-exec -p 'swarm-default//&unconfined' --"
    assert "swarm-default//&unconfined" in m.sh(f"{stacked} {LABEL}")
    m.sh(f"{stacked} sh -c 'sleep 60 & kill $!'")
    refused(m, f"{stacked} sh -c 'kill -0 1'", "Permission denied")


def check_profiles_of_the_host(m):
    """A profile for a program of the host does not attach to the same path in a container. That needs care only with
    apparmor_restrict_unprivileged_unconfined=1, which the system "forky" has."""
    if m.template.system.name == "forky":
        same(m.sh("sysctl -n kernel.apparmor_restrict_unprivileged_unconfined"), "1")
    m.sh("echo 'profile host-program /opt/cat { /opt/cat mr, /proc/** r, }' | apparmor_parser -r")
    read, expected = "/opt/cat /proc/self/attr/current /www/index.html", f"{OURS}\nhello"
    m.sh(f"""mkdir context; cat >context/Dockerfile <<'END'
FROM web:1
RUN mkdir /opt && cp /bin/busybox /opt/cat && {read} >/built
HEALTHCHECK --interval=3s CMD {read}
CMD {read}; exec sleep 600
END
swarm build -t reader context""", 300)
    same(m.sh("swarm run --rm reader cat /built"), expected, "build")
    for options, capabilities in (("", 1), ("--init --user 1000 --security-opt no-new-privileges", 0),
                                  ("--init -l swarm.userns=remap --security-opt no-new-privileges", 1)):
        m.sh(f"swarm run -dt --name reader --cap-drop ALL --cap-add CHOWN {options} reader")
        same(m.sh(f"swarm exec -t reader {read} /proc/1/attr/current | tr -d '\\r'"), f"{expected}\n{OURS}", options)
        same(m.until("swarm inspect -f '{{(index .State.Health.Log 0).Output}}' reader"), expected, options)
        same(m.sh("swarm logs reader | tr -d '\\r'"), expected, options)
        same(m.sh("swarm exec reader grep -h CapPrm /proc/1/status /proc/self/status").split(),
             ["CapPrm:", f"{capabilities:016x}"] * 2, options)
        m.sh("swarm rm -f reader")


def check_loading_and_unloading(m):
    own = f"docker run --rm --security-opt apparmor=own web:1 {LABEL}"
    refused(m, own, 'AppArmor profile "own": it is not loaded')
    m.sh("echo 'profile own flags=(attach_disconnected) { file, signal, }' | apparmor_parser -r")
    same(m.sh(own), "own (enforce)")
    unload = "printf swarm-default >/sys/kernel/security/apparmor/.remove"
    same(m.sh(f"{unload} && docker run --rm web:1 {LABEL}"), OURS)

    m.sh(f"{unload} && dpkg --remove apparmor && systemctl restart swarmd", 180)
    m.until("journalctl -u swarmd | grep 'without an AppArmor profile'")
    same(m.sh(f"docker run --rm web:1 {LABEL}"), "unconfined")
    refused(m, "docker run --rm --security-opt apparmor=swarm-default web:1 true", "install apparmor")


def case(machines):
    m = machines.node()
    check_profile_selection(m)
    check_enforcement(m)
    check_stacked_label(m)
    check_profiles_of_the_host(m)
    check_loading_and_unloading(m)
    machines.end(m)
