# SPDX-License-Identifier: Apache-2.0
"""A webhook is notified once when a problem begins and once when it ends, across a restart of swarmd. Its URL is not
in the journal, the audit log or the manager's files."""
import json

from machine import same

SERVER = r"""mkdir -p /srv/webhook/cgi-bin && cd /srv/webhook && cat >cgi-bin/private-path <<'END'
#!/bin/sh
echo "$(head -c "$CONTENT_LENGTH")" >>/www/received
printf 'Content-Type: text/plain\r\n\r\n'
END
chmod +x cgi-bin/* && docker run -d --name webhook -p 127.0.0.1:8090:80 -v /srv/webhook:/www web:1"""


def case(machines):
    m = machines.node()
    m.sh(SERVER)
    m.sh("echo http://localhost:8090/cgi-bin/private-path | swarm alert add --url-file - hook")
    same(m.until("swarm alert test hook"), "The test message was delivered to hook.")

    m.sh("docker service create -d --name waiting --constraint node.labels.absent==true web:1")
    m.until("grep waiting /srv/webhook/received")
    m.sh("systemctl restart swarmd && docker service rm waiting")
    m.until("""grep -E '"event": ?"end".*waiting' /srv/webhook/received""")
    messages = [json.loads(line) for line in m.sh("grep waiting /srv/webhook/received").splitlines()]
    same([(message["event"], message["problems"][0]["kind"]) for message in messages],
         [("begin", "replicas-waiting"), ("end", "replicas-waiting")])

    same(m.run("journalctl -b | grep private-path; grep -rl private-path /var/lib/swarm/{manager,audit}")[1], "")
    m.sh("swarm alert rm hook && docker rm -f webhook && rm -r /srv/webhook")
