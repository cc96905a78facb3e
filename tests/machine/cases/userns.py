# SPDX-License-Identifier: Apache-2.0
"""User namespaces with Debian's kernel, cgroup v2 and the ids of /etc/subuid."""
from machine import same

OWNERS = "stat -c %u:%g"


def case(machines):
    m = machines.node()
    m.sh("echo boxes:300000:65536 >>/etc/subuid; echo boxes:400000:65536 >>/etc/subgid; "
         "echo 'userns-remap = boxes' >>/etc/swarm/swarmd.conf; systemctl restart swarmd")
    m.sh("docker run -d --name one --init -v data:/www --tmpfs /t:uid=7 --sysctl kernel.msgmax=4000 "
         "--sysctl net.ipv4.ip_default_ttl=77 --ulimit rtprio=5 web:1")
    same(m.sh("ps -o uid=,gid= -p $(docker inspect -f '{{.State.Pid}}' one)").split(), ["300000", "400000"])
    same(m.sh("docker exec one sh -ec 'ulimit -r; rm /bin/vi; touch /own /www/own; chown 5:6 /own /www/own'"), "5")
    same(m.sh(f"docker exec -t one {OWNERS} / /etc/hosts /www/index.html /t").split(), ["0:0", "0:0", "0:0", "7:0"])
    same(m.sh(f"{OWNERS} /var/lib/swarm/volumes/data/_data/own"), "5:6")
    m.sh("docker cp one:/own - | docker cp - one:/tmp")
    m.sh("docker stop -t 0 one && docker cp one:/www/own - >/tmp/own && docker cp - one:/bin </tmp/own")
    m.sh("docker commit one kept && mkdir /tmp/c && "
         r"printf 'FROM kept\nRUN --mount=target=/c,rw touch /c/x /built\n' >/tmp/c/Dockerfile && "
         "DOCKER_BUILDKIT=1 docker build -t built /tmp/c", 180)
    same(m.sh(f"docker run --rm --userns=host built {OWNERS} /own /tmp/own /bin/own /built").split(),
         ["5:6", "5:6", "5:6", "0:0"])

    m.until("echo word | docker secret create key -")
    m.sh("docker service create -d --name web -u 7 --secret src=key,target=/www/index.html,uid=7,mode=0400 "
         "-p 8081:80 web:1")
    same(m.answers(8081).strip(), "word")
    machines.end(m)
