# SPDX-License-Identifier: Apache-2.0
"""Push, pull and login against mock registries that have the habits of the large public ones."""
import base64
import gzip
import json
import os
import threading
import time
from pathlib import Path

import pytest

from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for
from helpers.registries import LAYER, MANIFEST, digest, layer
from helpers.registry_habits import PASSWORD, PROFILES, REFRESH_TOKEN, USER, HabitRegistry, Habits

HUB = {"address": "127.9.9.9", "port": 80}  # a lab node's /etc/hosts has this address for Docker Hub
ANN = {"username": USER, "password": PASSWORD}


@pytest.fixture(scope="module")
def settings(tmp_path_factory):
    """Replaces /etc/docker."""
    return tmp_path_factory.mktemp("docker")


@pytest.fixture(scope="module")
def lab(settings):
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_REGISTRY_CONFIG", str(settings))
        lab = make_lab("habits", 1, images=())
    yield lab
    lab.down()


@pytest.fixture
def start(lab):
    started = []

    def start(habits=Habits(), **where):
        started.append(HabitRegistry(lab, habits, **where))
        return started[-1]

    yield start
    for registry in started:
        registry.end()


@pytest.fixture
def daemon_json(settings):
    yield lambda value: (settings / "daemon.json").write_text(json.dumps(value))
    (settings / "daemon.json").unlink(missing_ok=True)


def stream(lab, path, auth=None, body=b""):
    """Sends a POST whose response is a stream of messages. Returns their text, or raises ApiError."""
    if not isinstance(auth, str):
        auth = base64.urlsafe_b64encode(json.dumps(auth).encode()).decode()
    c = UnixHTTP(lab.sock(1), 60)
    try:
        c.request("POST", path, body, {"X-Registry-Auth": auth})
        r = c.getresponse()
        messages = [json.loads(line) for line in r.read().splitlines()]
    finally:
        c.close()
    if r.status >= 400 or "error" in messages[-1]:
        raise ApiError(r.status, messages[-1].get("error") or messages[-1]["message"])
    return "\n".join(m.get("status", "") for m in messages)


def create(lab, name, size=1000):
    """Imports an image with one layer of random data. Returns the layer."""
    tar = layer({"data": os.urandom(size)})
    stream(lab, f"/images/create?fromSrc=-&repo={name}", body=tar)
    return tar


def push(lab, name, auth=ANN):
    return stream(lab, f"/images/{name}/push", auth)


def pull(lab, name, auth=ANN):
    return stream(lab, f"/images/create?fromImage={name}", auth)


def inspect(lab, name):
    return lab.api("GET", f"/images/{name}/json")


def remove(lab, name):
    """Also waits until the image's blobs are gone, which a later pull would use."""
    blob = f"/var/lib/swarm-lab/{lab.name}/1/image/blobs/sha256/{inspect(lab, name)['Id'][7:]}"
    lab.api("DELETE", f"/images/{name}")
    wait_for("the sweep", lambda: not os.path.exists(blob), every=0.01)


def publish(lab, name, size=1000):
    """Puts a new image into the registry only."""
    create(lab, name, size)
    push(lab, name)
    remove(lab, name)


def refusal(call, *args):
    with pytest.raises(ApiError) as e:
        call(*args)
    return e.value.status, str(e.value)


@pytest.mark.parametrize("profile", PROFILES)
def test_image_is_pushed_compressed_and_pulled_back(lab, start, profile):
    registry = start(PROFILES[profile])
    registry.habits.storage = start()
    name = f"{registry.name}/team/app:1"
    tar = create(lab, name, 5 << 20)
    before = inspect(lab, name)["Id"]
    assert "Pushed" in push(lab, name)
    kind, manifest = registry.manifests["team/app", "1"]
    blob, = json.loads(manifest)["layers"]
    assert (kind, blob["mediaType"]) == (MANIFEST, LAYER)
    assert gzip.decompress(registry.blobs[blob["digest"]]) == tar
    assert registry.requests("PATCH", "/uploads/") == [202, 202]  # the config and the layer
    assert inspect(lab, name)["RepoDigests"] == [f"{registry.name}/team/app@{digest(manifest)}"]
    assert "Layer already exists" in push(lab, name)
    remove(lab, name)
    pull(lab, name)
    assert inspect(lab, name)["Id"] == before


@pytest.mark.parametrize("status, result", [(None, "Mounted from base/os"), (401, "Pushed"), (403, "Pushed")])
def test_layer_is_mounted_or_else_uploaded(lab, start, status, result):
    registry = start(Habits(token_seconds=300, mount_status=status))
    create(lab, f"{registry.name}/base/os:1")
    push(lab, f"{registry.name}/base/os:1")
    lab.api("POST", f"/images/{registry.name}/base/os:1/tag?repo={registry.name}/team/app&tag=1")
    assert result in push(lab, f"{registry.name}/team/app:1", {"IdentityToken": REFRESH_TOKEN})
    assert registry.manifests["team/app", "1"] == registry.manifests["base/os", "1"]


def test_upload_starts_again_if_it_cannot_be_resumed(lab, start):
    source, registry = start(), start(PROFILES["Artifact Registry"])
    publish(lab, f"{source.name}/app:1", 100000)
    pull(lab, f"{source.name}/app:1")
    lab.api("POST", f"/images/{source.name}/app:1/tag?repo={registry.name}/app&tag=1")

    def interrupt(h):
        if h.command == "PATCH" and len(h.body) > 100000:
            registry.intercept = None
            registry.uploads[h.route.split("/")[-1]] = h.body[:5000]
            return h.reply(502)

    registry.intercept = interrupt
    push(lab, f"{registry.name}/app:1")
    assert registry.requests("PATCH", "/uploads/") == [202, 502, 405, 202]


def test_current_image_costs_no_pull(lab, start):
    """The node has the layer uncompressed, and the registry as gzip."""
    registry = start(PROFILES["Docker Hub"])
    name = f"{registry.name}/library/web:1"
    create(lab, name)
    push(lab, name)
    assert "Image is up to date" in pull(lab, name)
    remove(lab, name)
    assert "Downloaded newer image" in pull(lab, name)
    assert "Image is up to date" in pull(lab, name)
    assert registry.habits.pulls_left == 99 and len(registry.requests("GET", "/blobs/")) == 2


def test_credentials_are_read_as_go_reads_them(lab, start):
    private, public = start(PROFILES["ghcr.io"]), start()
    for registry in private, public:
        publish(lab, f"{registry.name}/app:1")
    assert "Status: " in pull(lab, f"{private.name}/app:1", {"Username": USER, "Password": PASSWORD, "Email": None})
    for header in "bnVsbA==", "null", "%%":
        assert "Status: " in pull(lab, f"{public.name}/app:1", header)
    login = {"ServerAddress": private.name, "Username": USER, "Password": PASSWORD}
    assert lab.api("POST", "/auth", login)["Status"] == "Login Succeeded"


def test_refusals_give_the_reason_of_the_registry(lab, start):
    private, hub = start(PROFILES["ghcr.io"]), start(PROFILES["Docker Hub"])
    assert "do not have permission on this repository" in refusal(pull, lab, f"{private.name}/app:1", None)[1]
    wrong = {**ANN, "password": "wrong"}
    assert "unauthorized: incorrect username or password" in refusal(pull, lab, f"{hub.name}/app:1", wrong)[1]
    assert hub.requests("GET", "/token").count(401) == 1  # a second attempt could lock the account
    publish(lab, f"{hub.name}/library/web:1")
    assert "Downloaded newer image" in pull(lab, f"{hub.name}/library/web:1", wrong)  # it is public
    assert hub.requests("GET", "/token").count(401) == 2
    assert "Status: " in pull(lab, f"{hub.name}/library/web:1", {**wrong, "serveraddress": private.name})
    assert hub.requests("GET", "/token").count(401) == 2  # the login of another registry was not sent
    status, message = refusal(pull, lab, f"{hub.name}/unknown:1")
    assert status == 404 and "pull access denied" in message
    hub.intercept = lambda h: h.refuse(403, "DENIED", "\x1b[2J\u009bno\n")
    assert r"denied: \x1b[2J\xc2\x9bno\x0a" in refusal(pull, lab, f"{hub.name}/app:1")[1]


def test_failure_of_the_token_server_is_retried(lab, start):
    registry = start(PROFILES["Quay"])
    publish(lab, f"{registry.name}/app:1")
    failures = [503, 503]
    registry.intercept = lambda h: h.route == "/token" and failures and h.reply(failures.pop())
    assert "Downloaded newer image" in pull(lab, f"{registry.name}/app:1") and not failures


def test_token_with_a_line_break_is_not_sent(lab, start):
    registry = start(PROFILES["Quay"])
    headers = []

    def intercept(h):
        headers.extend(h.headers)
        return h.route == "/token" and h.reply(200, json.dumps({"token": "t\r\nX-Stray: 1"}).encode())

    registry.intercept = intercept
    assert "control characters" in refusal(pull, lab, f"{registry.name}/app:1")[1]
    assert "X-Stray" not in headers


def test_token_is_renewed_before_it_expires(lab, start):
    """The token claims a life of one second, and each commit takes more than half of that."""
    registry = start(Habits(token_seconds=300, commit_seconds=0.6))
    registry.tokens["t"] = float("inf")
    registry.intercept = lambda h: h.route == "/token" and h.reply(200, b'{"token": "t", "expires_in": 1}')
    create(lab, f"{registry.name}/app:1")
    push(lab, f"{registry.name}/app:1")
    assert len(registry.requests("GET", "/token")) >= 3 and [s for _, _, s in registry.log].count(401) == 1


def test_server_behind_a_redirect_gets_its_own_anonymous_token(lab, start):
    behind = start(PROFILES["Quay"])
    publish(lab, f"{behind.name}/app:1")
    front, sent = start(Habits(redirect=behind)), []
    behind.intercept = lambda h: sent.append(h.headers.get("Authorization", ""))
    assert "Downloaded newer image" in pull(lab, f"{front.name}/app:1")
    assert not [value for value in sent if value.startswith("Basic")]


def test_mirror_is_used_only_for_pulls(lab, start, daemon_json):
    mirror, hub = start(), start(PROFILES["Docker Hub"], **HUB)
    daemon_json({"registry-mirrors": [f"http://{mirror.name}"], "insecure-registries": ["10.0.0.0/8", "inner.test"]})
    assert refusal(lab.api, "POST", "/auth", {**ANN, "password": "wrong"})[0] == 401
    publish(lab, "ann/mirrored:1")
    assert ("ann/mirrored", "1") in hub.manifests and not mirror.log
    pull(lab, "ann/mirrored:1")
    assert mirror.requests("HEAD", "/manifests/1") == [404]
    shown = lab.api("GET", "/info")["RegistryConfig"]
    assert shown["Mirrors"] == shown["IndexConfigs"]["docker.io"]["Mirrors"] == [f"http://{mirror.name}/"]
    assert "10.0.0.0/8" in shown["InsecureRegistryCIDRs"] and not shown["IndexConfigs"]["inner.test"]["Secure"]


def test_task_reports_the_rate_limit_of_docker_hub(lab, start):
    hub = start(PROFILES["Docker Hub"], **HUB)
    publish(lab, "ann/limited:1")
    hub.habits.pulls_left = 0
    lab.create("limited", "ann/limited:1")
    try:
        wait_for("the reason", lambda: any("rate limit" in t["Status"].get("Err", "") for t in lab.tasks("limited")))
    finally:
        lab.api("DELETE", "/services/limited")


@pytest.mark.parametrize("addresses", [["192.168.150.1"], ["192.168.150.1", "127.9.9.9"]])
def test_subnet_does_not_make_docker_hub_insecure(lab, start, daemon_json, addresses):
    hub = start(address="192.168.150.1", port=80)
    daemon_json({"insecure-registries": ["192.168.150.0/24"]})
    hosts = Path(f"/run/swarm-lab/{lab.name}/1/hosts")
    before = hosts.read_text()
    line = "{} registry-1.docker.io\n".format
    hosts.write_text(before.replace(line(HUB["address"]), "".join(map(line, addresses))))
    try:
        for name in "ann/app:1", "registry-1.docker.io/ann/app:1":
            refusal(pull, lab, name)
    finally:
        hosts.write_text(before)
    assert hub.log == []
    publish(lab, "192.168.150.1:80/ann/app:1")  # the subnet applies to other registries


def test_tag_is_resolved_by_a_slow_registry_and_not_from_the_node(lab, start):
    registry = start()
    name, path = f"{registry.name}/app:1", f"/distribution/{registry.name}/app:1/json"
    publish(lab, f"{registry.name}/app:2")
    create(lab, name)
    push(lab, name)
    newer = registry.manifests["app", "1"] = registry.manifests["app", "2"]
    registry.intercept = lambda h: "/manifests/" in h.route and time.sleep(4.5)  # above the wait for a connection
    assert lab.api("GET", path)["Descriptor"]["digest"] == digest(newer[1])
    registry.intercept = lambda h: h.refuse(403, "DENIED", "the login has expired")
    assert "the login has expired" in refusal(lab.api, "GET", path)[1]


def test_silent_registry_is_given_up_after_the_timeout(lab, start):
    def restart(timeout):
        lab.env["SWARMD_REGISTRY_TIMEOUT"] = timeout
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)

    registry, released, asked = start(), threading.Event(), []
    registry.intercept = lambda h: asked.append(h.path) or released.wait(30)
    restart("1s")
    try:
        assert "timeout: no data from the server" in refusal(pull, lab, f"{registry.name}/app:1")[1]
        assert len(asked) == 1
    finally:
        released.set()
        restart("5m")


def test_import_from_a_url(lab, start):
    server, tar = start(), layer({"data": os.urandom(500000)})

    def intercept(h):
        if h.route == "/cut.tar":
            h.close_connection = True
            return h.reply(200, tar[:1024 + 500224], Content_Length=len(tar)) if not server.log else h.reply(404)
        return h.reply(200, {"/root.tgz": gzip.compress(tar), "/text": b"no archive\n" * 100000}[h.route])

    server.intercept = intercept
    assert "status 404" in refusal(stream, lab, f"/images/create?fromSrc={server.name}/cut.tar&repo=web")[1]
    assert "archive format" in refusal(stream, lab, f"/images/create?fromSrc={server.name}/text&repo=web")[1]
    assert refusal(inspect, lab, "web")[0] == 404
    url = f"http://{server.name}/root.tgz"
    image = lab.docker("import", url + "?signature=hidden", "web").stdout.split()[-1]
    assert [inspect(lab, "web")[k] for k in ("Id", "Comment")] == [image, f"Imported from {url}"]
    assert inspect(lab, "web")["RootFS"]["Layers"] == [digest(tar)]
