# SPDX-License-Identifier: Apache-2.0
"""Commands over ssh:// share a login and leave nothing else behind, with a real sshd. Node 2 is the laptop."""
import contextlib
import shutil
from collections.abc import Iterator

import pytest

from helpers.empty_machines import Machines, built_version, make_package
from helpers.lab import make_lab, wait_for

HOST = "192.168.150.1"
OURS = f"ssh://ann@{HOST}/run/swarm/swarm.sock"
STOCK = f"ssh://ann@{HOST}"  # runs Docker's dial-stdio, which does not multiplex
SHARING = "ControlMaster auto\nControlPath ~/.ssh/%C\nControlPersist 10m"
JUMP = f"Host {HOST}\nProxyJump jump\nHost jump\nHostName {HOST}\nUser ann"
UFW_LIMIT = """new="INPUT -p tcp --dport 22 -m conntrack --ctstate NEW -m recent"
iptables {0} $new --set; iptables {0} $new --update --seconds 30 --hitcount 6 -j REJECT"""
LEFT = "ls /tmp; pgrep --ns $$ --nslist net -a '^(ssh|swarm)$' || true"
KEPT = "/tmp/.swarm-ssh-0"
LOG_OUT = f'for s in {KEPT}/*.*; do [ ! -S "$s" ] || ssh -q -S "$s" -O exit any || true; done'
PS = f"swarm -H {OURS} ps"
both = pytest.mark.parametrize("url", [OURS, STOCK], ids=["ours", "stock"])


@contextlib.contextmanager
def logins(machines, expected):
    def count():
        return machines.sh(1, "cat /var/log/sshd").count("Accepted")

    machines.client(LOG_OUT)
    before = count()
    yield
    assert count() - before == expected
    machines.client(LOG_OUT)
    wait_for("nothing left on the laptop", lambda: machines.client(LEFT) == "")
    wait_for("no session left", lambda: machines.sh(1, "pgrep --ns $$ --nslist net -u ann || true") == "")


@contextlib.contextmanager
def file(machines, node, path, text):
    machines.sh(node, f"cat >{path} <<'END'\n{text}\nEND")
    try:
        yield
    finally:
        machines.sh(node, f"rm {path}")


@pytest.fixture(scope="module")
def machines(tmp_path_factory):
    """Creates the swarm while the user has a shared connection, whose sessions will lack the group of the socket."""
    lab = make_lab("sshlogins", 2, join=False, images=())
    try:
        made = Machines(lab, 2, tmp_path_factory.mktemp("share"))
        lab.sock = made.socket
        make_package(made.share / "current", built_version())
        made.trust(1)
        with file(made, 2, ".ssh/config", SHARING), logins(made, 2):
            made.client(f"ssh ann@{HOST} true")
            assert "denied" not in made.client(f"cd /mnt/share/current; swarm init ann@{HOST}")
            assert made.client("swarm node ls --format '{{.Hostname}}'") == "node1\n"
            made.client(f"ssh -O exit ann@{HOST}")
        lab.images("busybox")
        shutil.copy("/usr/bin/docker", made.share)
        made.sh(1, "cp /mnt/share/docker /usr/local/bin; ln -s swarm/swarm.sock /run/docker.sock")
        yield made
    finally:
        lab.down()


@pytest.fixture
def carol(machines: Machines) -> Iterator[str]:
    """Yields the client's command for a colleague who has her own key."""
    machines.client("""rm -f /mnt/share/carol*; ssh-keygen -q -t ed25519 -N '' -f /mnt/share/carol
        swarm node grant --key /mnt/share/carol.pub carol node1""")
    with file(machines, 2, ".ssh/config", "Match user carol\nIdentityFile /mnt/share/carol\nIdentitiesOnly yes"):
        yield f"swarm -H {OURS.replace('ann', 'carol')}"


@both
def test_five_commands_pass_the_rate_limit_of_ufw(machines, url):
    machines.sh(1, UFW_LIMIT.format("-A"))
    try:
        with logins(machines, 1 if url == OURS else 5):
            output = machines.client(f"""export SWARM_HOST={url}; mkdir -p app; head -c 20M /dev/urandom >app/data
                printf 'FROM busybox:1\\nCOPY data /\\n' >app/Dockerfile
                swarm build -q -t app app
                swarm run --rm -i --log-driver none app cat <app/data | cmp - app/data
                swarm service create -q --name app --update-monitor 1s --init app sh -c 'echo started; sleep 1000'
                swarm service logs --raw app
                swarm service rm app""")
        assert output.endswith("\nstarted\napp\n")
    finally:
        machines.sh(1, UFW_LIMIT.format("-D"))


@pytest.mark.parametrize("url, count", [(OURS, 24), (STOCK, 3)], ids=["ours", "stock"])
def test_parallel_requests_share_the_login(machines, url, count):
    project = (f"name: p\nservices:\n  s: {{image: 'busybox:1', network_mode: none, scale: {count}, "
               "command: sh -c 'sleep 3; echo finished'}")
    with file(machines, 2, "compose.yaml", project), logins(machines, 1 if url == OURS else 3):
        assert machines.client(f"swarm -H {url} compose up").count("| finished") == count
        assert len(machines.client(f"swarm -H {url} rm $(swarm ps -aq -f name=p-s)").split()) == count


@both
def test_signals_reach_the_container_and_leave_nothing(machines, url):
    def send(signal, command):
        return machines.client(f""": >out; setsid env --default-signal swarm -H {url} {command} >out 2>&1 &
            timeout 60 sh -c 'until grep -q ready out; do sleep 0.1; done'; kill {signal}$!; wait; cat out""")

    machines.client("swarm run -d --name waits busybox:1 sh -c 'echo ready; sleep 1000'")
    with logins(machines, 1 if url == OURS else 5):
        trap = """run --rm busybox:1 sh -c 'trap "echo interrupted; exit" INT; echo ready; sleep 100 & wait'"""
        assert send("-INT -", trap) == "ready\ninterrupted\n"
        send("-TERM -", "logs -f waits")
        send("-KILL ", "logs -f waits")
        assert machines.client(f"echo input | swarm -H {url} exec -i waits cat") == "input\n"
        machines.client("swarm rm -f waits")


@both
def test_remote_command_and_login_script_are_tolerated(machines, url):
    machines.sh(1, "mkdir -p /home/ann/.ssh")
    with (file(machines, 2, ".ssh/config", "RemoteCommand top\nRequestTTY force"),
          file(machines, 1, "/home/ann/.ssh/rc", "printf 'Welcome\\nto node1'"), logins(machines, 1)):
        assert machines.client(f"seq 200000 | swarm -H {url} run --rm -i busybox:1 cat | wc -l") == "200000\n"


@both
def test_persistent_connection_of_the_user_is_used_and_kept(machines, url):
    with file(machines, 2, ".ssh/config", SHARING), logins(machines, 1):
        machines.client(f"swarm -H {url} ps; swarm -H {url} ps; ssh -O exit ann@{HOST}")


@both
def test_port_forwardings_of_the_user_are_opened(machines, url):
    with file(machines, 2, ".ssh/config", "RemoteForward 5000 localhost:5000"), logins(machines, 1):
        assert "127.0.0.1:5000" in machines.client(f"swarm -H {url} run --rm --network host busybox:1 netstat -ltn")


@pytest.mark.parametrize("line", ["ControlMaster no", "ControlPath none", "ControlPersist no", "ForwardAgent yes",
                                  "LocalForward 5000 localhost:5000", "Match final all\nControlMaster no"])
def test_configuration_of_the_user_prevents_a_kept_login(machines: Machines, line: str) -> None:
    with file(machines, 2, ".ssh/config", f"Host {HOST}\n{line}"), logins(machines, 2):
        machines.client(f"{PS}; {PS}")


@pytest.mark.parametrize("line", ["ControlMaster no", "ControlPath none"])
def test_no_master_is_started_if_the_user_forbids_it(machines: Machines, line: str) -> None:
    """ssh_config(5) gives LocalCommand to each new login, but not to a session of a master."""
    config = f"{line}\nPermitLocalCommand yes\nLocalCommand echo >>/root/logins"
    counting = """case "$*" in *-G*) ;; *) echo >>/root/runs ;; esac; exec /usr/bin/ssh "$@\""""
    with file(machines, 2, ".ssh/config", config), file(machines, 2, "/usr/local/bin/ssh", f"#!/bin/sh\n{counting}"):
        runs, new = machines.client(f"""chmod +x /usr/local/bin/ssh; rm -f runs logins
            swarm -H {STOCK} ps >/dev/null; cd /mnt/share/current; swarm init ann@{HOST} >/dev/null 2>&1
            wc -l </root/runs; wc -l </root/logins""").split()
    assert runs == new and int(runs) > 4
    wait_for("nothing left on the laptop", lambda: machines.client(LEFT) == "")


@pytest.mark.parametrize("line", ["", "ControlPersist no", "ControlMaster no"], ids=["kept", "temporary", "none"])
def test_message_of_a_proxy_is_shown(machines: Machines, line: str) -> None:
    expired = "ProxyCommand sh -c 'echo \"the token for %h has expired\" >&2'"
    with file(machines, 2, ".ssh/config", f"{line}\n{expired}"), logins(machines, 0):
        assert machines.client(PS, 1).count(f"the token for {HOST} has expired") == 1
        assert "has expired" in machines.client(f"cd /mnt/share/current; swarm init ann@{HOST}", 1)
    with file(machines, 2, ".ssh/config", f"{line}\n{JUMP.replace('Jump jump', 'Jump jump,jump:23')}"):
        with logins(machines, 1):
            assert "Connection refused" in machines.client(PS, 1)


def test_instruction_of_a_proxy_is_shown_while_it_waits(machines: Machines) -> None:
    waits = "echo open the URL >&2; until grep -q URL /root/out; do sleep 0.1; done; exec ssh -F none -W %h:%p ann@%h"
    with file(machines, 2, ".ssh/config", f"ProxyCommand sh -c '{waits}'"), logins(machines, 2):
        assert machines.client(f"timeout 20 {PS} -q >out 2>&1; cat out") == "open the URL\n"


def test_no_login_is_kept_with_an_old_openssh(machines: Machines) -> None:
    old = """case "$*" in -G*) /usr/bin/ssh "$@" | grep -v ^sessiontype ;; *) exec /usr/bin/ssh "$@" ;; esac"""
    with file(machines, 2, "/usr/local/bin/ssh", f"#!/bin/sh\n{old}"), logins(machines, 2):
        machines.client(f"chmod +x /usr/local/bin/ssh; {PS}; {PS}")


def test_slow_login_replaces_a_stale_socket_of_the_user(machines: Machines) -> None:
    """The ProxyCommand takes as long as a user who types a password."""
    config = f"{SHARING}\nProxyCommand sh -c 'sleep 6; exec ssh -F none -W %h:%p ann@%h'"
    stale = """perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(Local => shift, Listen => 1) or die'"""
    with file(machines, 2, ".ssh/config", config), logins(machines, 2):
        machines.client(f"""{stale} $(ssh -G ann@{HOST} | sed -n 's/^controlpath //p')
            {PS}; ssh -O exit ann@{HOST}""")


def test_session_of_the_user_may_wait_for_a_confirmation(machines: Machines) -> None:
    with (file(machines, 2, ".ssh/config", SHARING.replace("auto", "autoask")),
          file(machines, 2, "confirm", "#!/bin/sh\nsleep 6"), logins(machines, 1)):
        machines.client(f"""chmod +x confirm; DISPLAY=none SSH_ASKPASS=/root/confirm ssh -N ann@{HOST}
            {PS}; ssh -O exit ann@{HOST}""")


@pytest.mark.parametrize("config, count", [("", 1), (JUMP, 2)], ids=["direct", "jump"])
def test_kept_login_is_private_and_holds_no_pipe(machines: Machines, config: str, count: int) -> None:
    with file(machines, 2, ".ssh/config", config), logins(machines, count):
        machines.client(f"timeout 60 sh -c '{PS} 2>&1 3>&1 | cat'; {PS}")
        assert machines.client(f"stat -c %a {KEPT} {KEPT}/*.*") == "700\n600\n"


@pytest.mark.parametrize("change", [
    f"touch -h -d '16 minutes ago' {KEPT}/*", "export SSH_AUTH_SOCK=/absent", "echo Compression yes >.ssh/config",
    f"chown bob {KEPT}", f"chmod 755 {KEPT}", "echo >>.ssh/known_hosts", "touch .ssh/id_ed25519",
    "echo Host jump >.ssh/config", "echo >>/etc/hosts",
    rf"kill -KILL $(ssh -S {KEPT}/*.* -O check any 2>&1 | sed -n 's/^Master running (pid=\([0-9]*\)).*/\1/p')"],
    ids=["age", "agent", "config", "owner", "mode", "hosts", "identity", "jump", "names", "killed"])
def test_kept_login_is_not_used_after_a_change(machines: Machines, change: str) -> None:
    with logins(machines, 2):
        output = machines.client(f"{PS} -q; {change}; {PS} -q; rm -f .ssh/config; chown root {KEPT}; chmod 700 {KEPT}")
        assert output == ""


@pytest.mark.parametrize("revoke, restore, count, error", [
    ("gpasswd -d carol swarm-users", "gpasswd -a carol swarm-users", 3, "permission denied"),
    ("usermod --expiredate 1 carol", "usermod --expiredate '' carol", 2, "ssh exited with status 255"),
    (": >~carol/.ssh/authorized_keys", "cp /mnt/share/carol.pub ~carol/.ssh/authorized_keys", 2, "Permission denied")],
    ids=["group", "account", "key"])
def test_access_that_is_removed_by_hand_ends_with_the_next_command(
        machines: Machines, carol: str, revoke: str, restore: str, count: int, error: str) -> None:
    with logins(machines, count):
        machines.client(f"{carol} ps; {carol} ps")
        machines.sh(1, revoke)
        assert error in machines.client(f"{carol} ps", 1)
        machines.sh(1, restore)
        machines.client(f"{carol} ps; {carol} ps")


def wait_for_kept_logins(machines: Machines, count: int) -> None:
    wait_for(f"{count} masters", lambda: machines.client(f"find {KEPT} -type s | wc -l") == f"{count}\n")


@pytest.mark.parametrize("command", ["revoke carol", "grant --key /mnt/share/key.pub carol"])
def test_revoke_and_a_replaced_key_close_a_kept_login(machines: Machines, carol: str, command: str) -> None:
    machines.client(f"{LOG_OUT}; {carol} ps; swarm node grant --key /mnt/share/carol.pub carol node1")
    wait_for_kept_logins(machines, 2)
    machines.client(f"swarm node {command} node1")
    wait_for_kept_logins(machines, 1)
    machines.client(f"{carol} ps", 1)


def test_revoke_closes_only_the_logins_of_the_client_for_another_account(machines: Machines) -> None:
    machines.sh(1, "useradd --create-home --password '*' --groups swarm-users dave")
    dave = f"swarm -H {OURS.replace('ann', 'dave')}"
    machines.client(f"{LOG_OUT}; {dave} ps")
    assert "warning" not in machines.client("swarm node revoke dave node1")
    wait_for_kept_logins(machines, 1)
    assert "permission denied" in machines.client(f"{dave} ps", 1)

    machines.client("swarm node grant dave node1")
    machines.client(f""": >out; timeout 90 {dave} events --since 0 >out & events=$!
        timeout 90 ssh dave@{HOST} 'touch runs; while [ -e runs ]; do sleep 0.1; done' & shell=$!
        timeout 40 sh -c 'until [ -s out ] && ssh dave@{HOST} test -e runs; do sleep 0.1; done'
        swarm node revoke dave node1
        wait $events || [ $? = 1 ]
        ssh dave@{HOST} rm runs; wait $shell""")


def test_concurrent_commands_keep_one_login_and_print_no_warning(machines: Machines) -> None:
    machines.client(LOG_OUT)
    assert machines.client(f"for i in 1 2 3 4; do {PS} -q & done; wait") == ""
    wait_for_kept_logins(machines, 1)


@contextlib.contextmanager
def dropping_rule(machines: Machines) -> Iterator[str]:
    """Yields a command that makes the laptop's open SSH connection silent, as a NAT router does after a sleep."""
    try:
        yield ("iptables -A INPUT -p tcp -j DROP --dport "
               """$(ss -Htn state established dport = :22 | awk '{sub(/.*:/, "", $3); print $3}')""")
    finally:
        machines.client("iptables -F INPUT")


def test_silent_kept_login_is_replaced(machines: Machines) -> None:
    with logins(machines, 2), dropping_rule(machines) as drop:
        assert machines.client(f"{PS} -q; {drop}; timeout 40 {PS} -q; {PS} -q") == ""


def test_command_ends_when_its_connection_is_silent(machines: Machines) -> None:
    machines.client("swarm run -d --name quiet busybox:1 sh -c 'echo ready; sleep 1000'")
    with logins(machines, 2), dropping_rule(machines) as drop:
        output = machines.client(f""": >out; timeout 50 sh -c 'swarm -H {OURS} logs -f quiet 2>&1 | cat >out' &
            timeout 40 sh -c 'until grep -q ready out; do sleep 0.1; done'; {drop}; wait $!; cat out
            swarm -H {OURS} rm -f quiet""")
        assert "the SSH server has stopped answering" in output


def test_suspended_command_is_not_taken_for_silence(machines: Machines) -> None:
    """timeout creates the process group, as a shell does for a job."""
    script = "trap 'echo continued; exit' TERM; echo ready; sleep 100 & wait"
    with file(machines, 2, ".ssh/config", JUMP), logins(machines, 2):
        machines.client(f'swarm run -d --name suspended busybox:1 sh -c "{script}"')
        assert machines.client(""": >out; timeout 90 swarm logs -f suspended >out 2>&1 &
            timeout 40 sh -c 'until grep -q ready out; do sleep 0.1; done'
            kill -TSTP -$!; sleep 12; kill -CONT -$!
            swarm stop suspended >/dev/null; wait $!; cat out; swarm rm suspended""") == "ready\ncontinued\nsuspended\n"


def test_slow_upload_is_not_taken_for_silence(machines: Machines) -> None:
    """It takes 15 seconds, and is too small for a window update."""
    machines.client("tc qdisc add dev eth0 root tbf rate 128kbit burst 4kb latency 1s")
    try:
        with logins(machines, 1):
            machines.client(f"""head -c 240000 /dev/urandom | swarm -H {OURS} config create slow -
                swarm -H {OURS} config rm slow""")
    finally:
        machines.client("tc qdisc del dev eth0 root")


def test_login_is_repeated_for_a_new_group_if_sg_is_missing(machines):
    machines.sh(1, "gpasswd -d ann swarm-users; mv /usr/bin/sg /usr/bin/sg.away")
    try:
        with file(machines, 2, ".ssh/config", SHARING), logins(machines, 2):
            machines.client(f"ssh ann@{HOST} sudo gpasswd -a ann swarm-users")
            assert "denied" not in machines.client(f"swarm -H {OURS} ps; ssh -O exit ann@{HOST}")
    finally:
        machines.sh(1, "mv /usr/bin/sg.away /usr/bin/sg")


def test_kept_login_without_the_group_of_the_socket_is_replaced(machines: Machines) -> None:
    with logins(machines, 2):
        machines.client(PS)
        machines.sh(1, "groupadd later; gpasswd -a ann later; chgrp later /run/swarm/swarm.sock; mv /usr/bin/sg /sg")
        try:
            assert machines.client(f"{PS} -q; {PS} -q") == ""
        finally:
            machines.sh(1, "chgrp swarm-users /run/swarm/swarm.sock; mv /sg /usr/bin/sg")


def test_client_needs_no_writable_directory(machines):
    with logins(machines, 1):
        machines.client("unshare -m sh -ec 'mount -t tmpfs -o ro none /tmp; swarm run --rm busybox:1 true'")


def test_installation_steps_and_requests_share_the_login(machines):
    newer = "9" + built_version()[1:]
    package = make_package(machines.share / "newer", newer)
    with logins(machines, 2):
        machines.client(f"swarm node upgrade /mnt/share/newer/{package.name} node1")
        machines.sh(1, "swarm leave --force")
        assert "SWMKEY" in machines.client(f"swarm init --autolock --package /mnt/share/newer/*.deb root@{HOST}")
    assert machines.lab.api("GET", "/version")["Components"][1]["Version"] == newer


def test_failures_are_explained_after_one_attempt(machines):
    with logins(machines, 1):
        assert machines.client(f"swarm -H {OURS.replace('ann', 'bob')} ps", 1).count("permission denied") == 1
        output = machines.client(f"swarm -H ssh://ann@{HOST}:23 ps", 1)
        assert output.count("Connection refused") == 1 and "ssh exited with status 255" in output
