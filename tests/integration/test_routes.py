# SPDX-License-Identifier: Apache-2.0
"""Routes as users set them up and get them wrong, on a manager and two workers."""
import base64
import concurrent.futures
import contextlib
import json
import pathlib
import statistics
import subprocess
import threading
import time

import pytest

from helpers.cli import SWARM
from helpers.https_lab import Https
from helpers.lab import ApiError, make_lab, wait_for
from helpers.webhooks import HOST, serve

STACK = """
services:
  site:
    image: busybox:1
    init: true
    command: [sh, -c, "mkdir -p /w; echo stack >/w/index.html; exec httpd -f -p 8000 -h /w"]
    deploy:
      labels:
        swarm.route: stack.test,port=8000,auth=staff
        swarm.route.www: www.stack.test,redirect=stack.test
secrets:
  staff: {file: staff.txt}
"""
BCRYPT = "$2y$04$abcdefghijklmnopqrstuu/LVz6MZlItEy42I2juLihZ66HnQx/cy"  # all of "open sesame"
COSTLY = "$2y$12$abcdefghijklmnopqrstuuq2uHH4t8IjTa8PV9VUUF1vssBH6WaR2"
APR1 = "$apr1$saltSALT$QvIMw70iRswg4Z.57siJ21"


@pytest.fixture(scope="module")
def https():
    """The service "shop" has its route before HTTPS is enabled."""
    lab = make_lab("routes", 3, managers=1)
    try:
        https = Https(lab)
        assert 'until you run "swarm https enable"' in https.create("shop", "--route", "shop.test")
        assert [r["Cause"] for r in https.routes()] == ["disabled"]
        assert not lab.wait_running("shop", 1)[0].get("NetworksAttachments")
        https.create("traefik", "--publish", "443:80", "--replicas", "0")
        assert "in use by service 'traefik'" in https.swarm("https", "enable", ok=False)
        https.swarm("service", "rm", "traefik")
        assert "Only one active node can run the proxy" in https.enable()
        https.expect("shop.test", "shop")
        yield https
    finally:
        lab.down()


@pytest.fixture(autouse=True)
def remove_services(https):
    yield
    for s in https.lab.api("GET", "/services"):
        if s["Spec"]["Name"] not in ("shop", "swarm-proxy"):
            https.lab.api("DELETE", "/services/" + s["ID"])


def problem(https, service, cause):
    rows = wait_for(cause, lambda: [r for r in https.routes("-f", "service=" + service) if r["Cause"] == cause], 20)
    return rows[0]["Problem"]


def update(https, *args, ok=True):
    return https.swarm("service", "update", "--detach", *args, ok=ok)


def login(text):
    return {"Authorization": "Basic " + base64.b64encode(text.encode()).decode()}


def task_ids(https, service):
    return {t["ID"] for t in https.lab.tasks(service, desired_state="running")}


def test_every_node_serves_the_route(https):
    for node in 1, 2, 3:
        https.expect("shop.test", "shop", node=node)
    assert https.get("http://shop.test/a?b", 3).headers["Location"] == "https://shop.test/a?b"
    wait_for("the row", lambda: https.swarm("route", "ls").split()[6:10] == ["shop.test", "shop", "1/1", "cluster"])
    assert https.proxies() == {"node1": "serving"}


def test_further_routes_and_their_rollback_replace_no_task(https):
    tasks = task_ids(https, "shop")
    update(https, "--route-add", "Second.Test/,hsts", "shop")
    assert "Strict-Transport-Security" in https.expect("second.test", "shop").headers
    update(https, "--route-add", "second.test,allow=10.9.0.0/16", "shop")
    https.expect("second.test", 403)
    assert "--route-rm second.test" in update(https, "--route-add", "second.test,hsts", "shop", ok=False)
    assert "loses its option allow" in https.swarm("service", "rollback", "--detach", "shop")
    https.expect("second.test", "shop")
    update(https, "--route-rm", "second.test", "shop")
    https.expect("http://second.test", 404)
    assert "has no route second.test" in update(https, "--route-rm", "second.test", "shop", ok=False)
    assert https.lab.service("shop")["Spec"]["Labels"] == {"swarm.route": "shop.test"}
    assert task_ids(https, "shop") == tasks


@pytest.mark.slow
def test_wait_fails_while_requests_fail_but_not_for_those_of_the_previous_version(https):
    script = ("mkdir -p /w/cgi-bin; cd /w/cgi-bin; echo '#!/bin/sh' >a; chmod +x a; "
              "echo \"echo HTTP/1.0 $CODE Status; echo\" >>a; exec httpd -f -h /w")
    https.swarm("service", "create", "--detach", "--no-resolve-image", "--name", "app", "--init", "--route", "app.test",
                "-e", "CODE=500", "busybox:1", "sh", "-c", script)
    https.expect("app.test/cgi-bin/a", 500)
    with https.requests("app.test/cgi-bin/a", pause=0.3):
        wait_for("the problem", lambda: https.routes("-f", "service=app")[0]["Cause"] == "requests", 90)
    assert "nearly all requests" in https.swarm("service", "update", "--wait-timeout", "3s", "app", ok=False)
    assert "1 route working" in https.swarm("service", "update", "--wait", "--env-add", "CODE=200", "app")


def test_wrong_routes_are_refused_and_others_report_their_problem(https):
    assert 'unknown option "prot"' in https.create("b", "--route", "b.test,prot=80", ok=False)
    assert "shop already has the route" in https.create("b", "--route", "shop.test", ok=False)
    assert "swarm.route=HOST,port=8000" in https.create("b", "--publish", "80:8000", ok=False)
    for options, cause in [(["-l", "swarm.route=b.test,prot=80"], "the options are port"),
                           (["-l", "swarm.route=b.test", "-l", "swarm.route.2=b.test,allow=::1"], "same host and path"),
                           (["--container-label", "swarm.route=c.test"], "deploy.labels"),
                           (["-l", "swarm.route=d.test", "--network", "host"], "from that network"),
                           (["-l", "swarm.route=e.test", "--mode", "replicated-job"], "a job cannot")]:
        assert cause in https.create("b", *options, ok=False)
    for name, options, warning, cause, advice in [
        ("taken", ["-l", "swarm.route=shop.test"], "shop already has it", "conflict", "remove it from one"),
        ("empty", ["--route", "f.test"], "", "tasks", "swarm service why empty"),
    ]:
        assert warning in https.create(name, "--constraint", "node.hostname==none", *options)
        assert advice in problem(https, name, cause)
    https.expect("f.test", 503)  # during an update, the request would wait
    assert "also for the old tasks" in update(https, "--no-resolve-image", "--image", "busybox:2",
                                              "--route-add", "f.test,port=81", "empty")
    assert https.get("shop.test").text == "shop"


def test_a_protected_path_never_falls_to_a_shorter_route(https):
    https.create("admin", "-l", "swarm.route=shop.test/admin,auth=typo", "--endpoint-mode", "dnsrr")
    https.expect("shop.test/admin/", 503)
    assert "secret users does not exist" in update(https, "--route-add", "shop.test/admin,auth=users", "admin")
    assert "user:password" in problem(https, "admin", "auth")
    assert https.get("shop.test/admin/").status == 503
    https.swarm("secret", "create", "users", "-", stdin="\ufeffann:one\r\n")
    https.expect("shop.test/admin/", "admin", headers=login("ann:one"))
    assert https.get("shop.test/admin/").status == 401
    https.swarm("secret", "update", "users", "-", stdin="ann:two\n")
    https.expect("shop.test/admin/", 401, headers=login("ann:one"))
    https.expect("shop.test/admin/", "admin", headers=login("ann:two"))
    assert "in use by the route shop.test/admin" in https.swarm("secret", "rm", "users", ok=False)
    https.swarm("secret", "update", "users", "-", stdin="ann\n")
    https.expect("shop.test/admin/", 503, headers=login("ann:two"))


def test_hashes_are_verified_also_without_swarmd(https):
    https.swarm("secret", "create", "hashes", "-", stdin=f"ann:{BCRYPT}\nbob:'{APR1.replace('$', '$$')}'\ncat:plain\n")
    update(https, "--route-add", "hashes.test,auth=hashes", "shop")
    https.expect("hashes.test", "shop", headers=login("ann:open sesame"))
    for wrong in "ann:other", "ann:" + BCRYPT, "dan:open sesame", "cat:open sesame", ":open sesame":
        assert https.get("hashes.test", headers=login(wrong)).status == 401
    https.lab.run("kill", 1, "swarmd", "TERM")
    try:
        wait_for("swarmd to exit", lambda: https.lab.pid("swarmd", 1) is None)
        for user in "ann:open sesame", "bob:open sesame", "cat:plain":
            assert https.get("hashes.test", headers=login(user)).text == "shop"
    finally:
        https.lab.run("start", 1)
    wait_for("the API", lambda: https.lab.api("GET", "/secrets"))
    https.swarm("secret", "update", "hashes", "-", stdin=f"ann:{APR1[:-1]}0\nbob:{APR1}\n")
    https.expect("hashes.test", 401, headers=login("ann:open sesame"))
    https.expect("hashes.test", "shop", headers=login("bob:open sesame"))
    https.swarm("secret", "update", "hashes", "-", stdin="bob:$argon2id$v=19$m=65536,t=2,p=1$c2FsdA$" + "A" * 43)
    assert "line 1: the method of the hash is not supported" in problem(https, "shop", "auth")
    update(https, "--route-rm", "hashes.test", "shop")


def test_the_route_for_all_other_hosts_sets_headers(https):
    policy = "default-src 'self'; img-src a.test, \"%[src]\" \\"
    quoted = policy.replace('"', '""')
    update(https, "--route-add", f'*,http=allow,response-header="Content-Security-Policy: {quoted}",'
                                 "response-header=ETag:,request-header=Range: bytes=1-2", "shop")
    r = https.expect("http://other.test", "ho")
    assert r.headers["Content-Security-Policy"] == policy and "ETag" not in r.headers
    r = https.get("shop.test")
    assert r.text == "shop" and "ETag" in r.headers and "Content-Security-Policy" not in r.headers
    assert "cannot change the header x-real-ip" in update(https, "--route-add", "*,request-header=X-Real-IP:1", "shop",
                                                          ok=False)
    update(https, "--route-rm", "*", "shop")
    https.expect("http://other.test", 404)


def test_a_route_opens_no_way_out_of_an_internal_network(https):
    def run(service, script):
        return https.swarm("service", "exec", "-T", service, "sh", "-c", script + "; true")

    https.swarm("network", "create", "-d", "overlay", "--internal", "closed")
    https.create("closed", "--network", "closed", "--route", "closed.test", "--constraint", "node.hostname==node2")
    https.create("open", "--network", "closed", "--route", "open.test", "--publish", "8080:80")
    https.expect("closed.test", "closed")
    https.expect("open.test", "open")
    assert "default" in run("open", "ip route") and "default" not in run("closed", "ip route")
    node = run("closed", "ip neigh show to 10.0.0.0/24").split()[0]  # the proxy's node, on the ingress network
    fetch = f"timeout 1 wget -qO- http://{node}:8080/"
    assert run("closed", "wget -qO- http://open/") == "open\n"
    assert run("shop", fetch) == "open\n" and "open" not in run("closed", fetch)
    update(https, "--publish-add", "8081:80", "--update-order", "start-first", "--constraint-add", "node.role==manager",
           "closed")  # the new task stays pending
    wait_for("the old task at the new port", lambda: https.lab.get(1, 8081) == "closed\n")


def test_a_stack_has_routes_and_a_repeated_deploy_changes_nothing(https, tmp_path):
    (tmp_path / "stack.yml").write_text(STACK)
    (tmp_path / "staff.txt").write_text("bob:pass\n")
    deploy = ["stack", "deploy", "--resolve-image", "never", "-c", str(tmp_path / "stack.yml"), "s"]
    https.swarm(*deploy)
    https.expect("stack.test", "stack", headers=login("bob:pass"))
    assert https.expect("www.stack.test/a", 308).headers["Location"] == "https://stack.test/a"
    tasks = task_ids(https, "s_site")
    https.swarm(*deploy, "--prune")
    https.lab.docker("service", "update", "--detach", "--label-add", "swarm.route.b=docker.test,port=8000", "s_site")
    https.expect("docker.test", "stack")
    assert https.get("stack.test", headers=login("bob:pass")).text == "stack"
    assert task_ids(https, "s_site") == tasks


def test_users_can_neither_change_nor_forge_the_proxy(https):
    for command in ["rm"], ["stop"], ["rollback"], ["update", "--constraint-rm", "node.https==true"]:
        assert "is a built-in service" in https.swarm("service", *command, "swarm-proxy", ok=False)
    with pytest.raises(ApiError, match="runtime proxy is not supported"):
        https.lab.create("forged", Runtime="proxy")
    assert "swarm-proxy" in https.create("other", "--publish", "443:80", ok=False)
    assert "swarm-proxy" in https.swarm("service", "ls")


def test_enable_changes_only_the_given_settings(https):
    tasks = task_ids(https, "swarm-proxy")
    assert "covers the ingress network" in https.enable("--trusted-proxy", "10.0.0.0/8")
    assert "claim any" not in https.enable("--trusted-proxy", "10.1.0.0/16,fd00::1")
    assert "fd00::1/128" in https.enable("--access-log")
    assert "without host bits" in https.swarm("https", "enable", "--trusted-proxy", "10.1.2.3/8", ok=False)
    with pytest.raises(ApiError, match='"Acceslog" is unknown'):
        https.lab.api("POST", "/https/enable", {"Acceslog": True})
    https.enable("--trusted-proxy", "", "--access-log=false")
    assert https.swarm("https", "status", "--format", "{{.AccessLog}} {{len .TrustedProxies}}") == "false 0\n"
    assert task_ids(https, "swarm-proxy") == tasks
    assert "/https/enable" in https.swarm("system", "audit", "--format", "json")


def heap_has(pid, needle):
    with open(f"/proc/{pid}/mem", "rb", 0) as memory:
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
            start, end = (int(address, 16) for address in line.split()[0].split("-"))
            with contextlib.suppress(OSError):
                if line.split()[1].startswith("rw") and memory.seek(start) and needle in memory.read(end - start):
                    return True
    return False


def test_a_worker_gets_keys_only_with_the_label(https):
    lab = https.lab
    pem = subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                          "-subj", "/CN=own.test", "-addext", "subjectAltName=DNS:own.test", "-days", "90",
                          "-keyout", "-"], check=True, text=True, capture_output=True, timeout=30).stdout
    key = pem.splitlines()[2]
    own = Https(lab)
    own.trust(pem[pem.index("-----BEGIN CERTIFICATE"):])
    https.swarm("cert", "add", "-", stdin=pem)
    https.create("own", "--route", "own.test", "--constraint", "node.hostname==node3")
    own.expect("own.test", "own", node=2)
    with own.no_lost_request("own.test", node=2):
        https.swarm("node", "update", "--label-add", "swarm.https=true", "node2")
        wait_for("two proxies", lambda: https.proxies() == {"node1": "serving", "node2": "serving"})
        own.expect("own.test", "own", node=3)
        assert [heap_has(lab.pid("swarmd", node), key.encode()) for node in (2, 3)] == [True, False]
        https.swarm("node", "update", "--label-rm", "swarm.https", "node2")
        wait_for("the proxy to stop",
                 lambda: not lab.api("GET", '/containers/json?filters={"name":["swarm-proxy"]}', node=2))
    files = subprocess.run(["grep", "-rlsF", "-D", "skip", "-e", key, f"/var/lib/swarm-lab/{lab.name}"],
                           capture_output=True, timeout=60)
    assert not files.stdout


@pytest.mark.slow
def test_a_known_user_does_not_wait_behind_wrong_passwords(https):
    def guess(client):
        found = set()
        for i in range(1000):
            if stop.is_set():
                break
            with contextlib.closing(https.connect("guessed.test", tls=False, timeout=30)) as c:
                c.request("GET", "/", headers=login(f"ann:{client}-{i}"))
                found.add(c.getresponse().status)
        return found

    def seconds(headers):
        start = time.monotonic()
        assert https.get("http://guessed.test", headers=headers).text == "guessed"
        return time.monotonic() - start

    https.swarm("secret", "create", "guessed", "-", stdin="ann:" + COSTLY)
    https.create("guessed", "--route", "guessed.test,auth=guessed,http=only")
    https.expect("http://guessed.test", "guessed", headers=login("ann:open sesame"))
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        clients = [pool.submit(guess, client) for client in range(100)]
        try:
            times = [seconds(login("ann:open sesame")) for _ in range(30) if not stop.wait(0.2)]
        finally:
            stop.set()
    assert set().union(*(c.result() for c in clients)) == {401, 429}
    assert statistics.median(times) < 0.1, times  # one hash takes longer


@pytest.mark.slow
def test_a_wait_does_not_end_before_a_failed_probe_is_confirmed(https):
    https.create("early", "--route", "early.test")
    https.expect("early.test", "early")
    waited = https.swarm("service", "update", "--wait-timeout", "12s", "--route-add", "early.test,port=8000", "early",
                         ok=False)
    assert "nothing listens on port 8000" in waited and "route working" not in waited
    https.swarm("service", "rm", "early")


@pytest.mark.slow
def test_a_wrong_port_is_explained_and_alerted(https):
    with serve(https.lab, 9000) as server:
        https.swarm("alert", "add", "test", f"http://{HOST}:9000/")
        assert https.lab.api("GET", "/status")["Alerts"] == {"Webhooks": 1, "Heartbeats": 0}
        https.create("wrong", "--route", "wrong.test,port=8000")
        assert "nothing listens on port 8000" in problem(https, "wrong", "port")
        alert, = wait_for("the alert", lambda: [r.body for r in server.requests if "route-failing" in r.body], 60)
        assert "wrong.test: nothing listens" in alert
        waited = https.swarm("service", "update", "--wait-timeout", "2s", "wrong", ok=False)
        assert "route wrong.test: nothing listens on port 8000" in waited
        assert "1 route working" in https.swarm("service", "update", "--wait", "--route-add", "wrong.test", "wrong")
        https.expect("wrong.test", "wrong")
        assert problem(https, "wrong", "") == ""
        wait_for("its end", lambda: len([r for r in server.requests if "route-failing" in r.body]) == 2, 90)
        https.swarm("alert", "rm", "test")


@pytest.mark.slow
def test_a_route_whose_requests_fail_is_a_problem_unless_the_status_is_expected(https):
    for name, status in ("planned", 503), ("broken", 500):
        https.create(name, "--route", name + ".test", "--label", "swarm.expected-status=503")
        https.expect(name + ".test", name)
        https.swarm("service", "exec", "-T", name, "sh", "-c",
                    "mkdir /w/cgi-bin; cd /w/cgi-bin; cat >app; busybox chmod +x app",
                    stdin=f"#!/bin/sh\necho 'Status: {status} X'; echo; echo text\n")
        https.expect(name + ".test/cgi-bin/app", status)
    with https.requests("planned.test/cgi-bin/app", pause=0.3), https.requests("shop.test/missing", pause=0.3), \
            https.requests("broken.test/cgi-bin/app", pause=0.5):
        failing = wait_for("the problem", lambda: https.lab.api("GET", "/status")["Routes"]["Failing"], 150)
    assert [(r["Name"], r["Cause"]) for r in failing] == [("broken.test", "requests")]
    assert "broken.test: nearly all requests get a status 5xx" in " ".join(https.swarm("status", ok=False).split())
    with https.requests("broken.test", pause=0.5):
        wait_for("its end", lambda: not https.lab.api("GET", "/status")["Routes"]["Failing"], 60)


@pytest.mark.slow
def test_doctor_names_a_broken_route_and_its_report_hides_the_label(https, tmp_path):
    def doctor(*args):
        return subprocess.run([SWARM, "-H", "unix://" + https.lab.sock(1), "doctor", *args], text=True,
                              capture_output=True, timeout=90).stdout

    https.create("broken", "-l", "swarm.route=xq7host.test,auth=xq7secret")
    text = wait_for("the finding", lambda: "broken: xq7host.test" in (text := doctor()) and text)
    assert "too few HTTPS proxies" in text
    doctor("--report", tmp_path / "report")
    report = (tmp_path / "report").read_text()
    assert "has a route that does not work" in report and "xq7" not in report


@pytest.mark.slow
def test_the_proxy_grows_and_restarts_without_losing_a_request(https):
    def replace(change):
        old, = task_ids(https, "swarm-proxy")
        change()
        wait_for("a new task", lambda: https.lab.api("GET", "/tasks/" + old)["Status"]["State"] == "shutdown", 60)

    labels = [f"-lswarm.route.{i}=h{i}.test,port={i},http=only" for i in range(1, 301)]
    with https.no_lost_request("shop.test", node=3):
        replace(lambda: https.create("many", *labels))
        assert "BACKENDS=1024" in json.dumps(https.lab.service("swarm-proxy")["Spec"])
        https.expect("http://h80.test", "many")
        replace(lambda: https.swarm("service", "restart", "--detach", "swarm-proxy"))


@pytest.mark.slow
def test_a_missing_haproxy_is_named_and_its_installation_is_noticed(https):
    https.swarm("https", "disable", "--force")
    https.lab.run("exec", 1, "--", "mount", "--bind", "/dev/null", "/usr/sbin/haproxy")  # in the node's namespace
    try:
        assert "install" in https.swarm("https", "enable", ok=False)
        assert "install" in problem(https, "shop", "proxy")
    finally:
        https.lab.run("exec", 1, "--", "umount", "/usr/sbin/haproxy")
    https.expect("shop.test", "shop", timeout=45)


@pytest.mark.slow
def test_another_proxy_can_keep_its_address_during_a_migration(https):
    lab, tasks = https.lab, task_ids(https, "shop")
    assert "shop.test would stop working" in https.swarm("https", "disable", ok=False)
    https.swarm("https", "disable", "--force")
    https.create("traefik", "--publish", "80:80", "-l", "swarm.host-ip=" + lab.ip(2))
    https.enable("--host-ip", lab.ip(1))
    https.expect("shop.test", "shop")
    https.expect("http://shop.test", "traefik", node=2)
    https.swarm("service", "rm", "traefik")
    https.enable("--host-ip", "")
    https.expect("shop.test", "shop", node=2)
    assert task_ids(https, "shop") == tasks


@pytest.mark.slow
def test_routes_and_their_owners_survive_a_reboot_with_autolock(https):
    https.create("older", "--route", "older.test")
    https.create("newer", "--route", "contested.test")
    https.expect("contested.test", "newer")
    update(https, "--label-add", "swarm.route=contested.test", "older")
    problem(https, "older", "conflict")
    https.swarm("update", "--autolock")
    key = https.swarm("unlock-key", "-q")
    https.lab.run("kill", 1, "all")
    https.lab.run("start", 1)
    https.swarm("unlock", stdin=key)
    https.expect("contested.test", "newer", timeout=60)
    https.swarm("service", "rm", "newer")
    https.expect("contested.test", "older")
    https.swarm("update", "--autolock=false")
