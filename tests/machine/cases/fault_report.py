# SPDX-License-Identifier: Apache-2.0
"""swarm doctor --report has the journal of all daemons and no output of containers, also while swarmd is stopped.
That journal shows that a restart of swarmd replaces swarm-manager and swarm-netd after an update of libc."""
import json


def case(machines):
    m = machines.node()
    m.sh("docker run --rm --log-driver journald web:1 echo container output line")
    m.until("journalctl -b -o cat | grep -x 'container output line'")
    m.sh("cd /usr/lib/*-linux-gnu && cp -p libc.so.6 libc.new && mv libc.new libc.so.6 && systemctl restart swarmd")
    m.until("journalctl -b -u swarmd | grep -A 100 'replacing swarm-netd' | grep 'swarm-netd connected'", 120)
    m.until("docker node ls && ! grep 'libc.*deleted' $(pgrep -x 'swarm-(manager|netd)' | sed 's,.*,/proc/&/maps,')")
    for before in ("true", "systemctl stop swarmd"):
        report = json.loads(m.sh(f"{before} && swarm doctor --report - 2>/dev/null", 180))
        log = "\n".join(report["Nodes"][0]["Facts"]["Details"]["Log"])
        for text in ("swarm-manager: manager stopping", "swarm-netd: ready", "systemd[1]: Started swarmd.service"):
            assert text in log, log
        assert log.index("replacing the manager") < log.index("replacing swarm-netd"), log
        assert "container output line" not in log, log
    machines.end(m)
