# SPDX-License-Identifier: Apache-2.0
"""Every documented field, parameter and filter of the Engine API endpoints that swarmd serves is either implemented
or named in an error or a warning. api-1.51.tsv records which."""
import copy
import io
import json
import os
import re
import tarfile
import urllib.parse

import pytest

from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))

with open(os.path.join(HERE, "api-1.51.tsv")) as table:
    ROWS = [line.rstrip("\n").split("\t") for line in table if line[0] != "#"]

# Other fields that a field needs to be valid. The entry "" always applies, and so does the longest matching prefix.
C = "TaskTemplate.ContainerSpec."
MOUNT = C + "Mounts[]."
BESIDE = {
    "POST /services/create": {
        "": {C + "Image": "busybox:1"},
        MOUNT: {MOUNT + "Type": "volume", MOUNT + "Source": "v1", MOUNT + "Target": "/x"},
        MOUNT + "Type": {MOUNT + "Target": "/x"},
        MOUNT + "BindOptions": {MOUNT + "Type": "bind", MOUNT + "Source": "/tmp", MOUNT + "Target": "/x"},
        MOUNT + "TmpfsOptions": {MOUNT + "Type": "tmpfs", MOUNT + "Target": "/x"},
        C + "HealthCheck": {C + "HealthCheck.Test": ["CMD", "true"]},
        C + "Privileges.Seccomp.Profile": {C + "Privileges.Seccomp.Mode": "custom"},
        C + "Ulimits[].": {C + "Ulimits[]": {"Name": "core", "Soft": 1, "Hard": 200}},
        C + "Secrets[].": {C + "Secrets[]": {"SecretID": "<secret>", "SecretName": "walked", "File": {"Name": "f"}}},
        C + "Configs[].": {C + "Configs[]": {"ConfigID": "<config>", "ConfigName": "walked", "File": {"Name": "f"}}},
        "TaskTemplate.Resources.Reservations.GenericResources[].Named": {
            "TaskTemplate.Resources.Reservations.GenericResources[].NamedResourceSpec": {"Kind": "g", "Value": "u"}},
        "TaskTemplate.Resources.Reservations.GenericResources[].Discrete": {
            "TaskTemplate.Resources.Reservations.GenericResources[].DiscreteResourceSpec": {"Kind": "g", "Value": 1}},
        "TaskTemplate.Networks[].": {"TaskTemplate.Networks[].Target": "<network>"},
        "EndpointSpec.Ports[].": {"EndpointSpec.Ports[]": {"TargetPort": 80, "PublishedPort": 8081}},
    },
    "POST /networks/create": {"": {"Name": "walked", "Driver": "overlay"},
                              "IPAM.Config[].": {"IPAM.Config[].Subnet": "10.77.1.0/24"}},
    "POST /secrets/create": {"": {"Name": "other", "Data": "eA=="}},
    "POST /configs/create": {"": {"Name": "other", "Data": "eA=="}},
    "POST /volumes/create": {"": {"Name": "other"}},
    "POST /containers/create": {"": {"Image": "busybox:1"}, "Healthcheck.": {"Healthcheck.Test": ["CMD", "true"]}},
}


def put(obj, path, value):
    """Sets a path such as a.b[].c, where b[] is the only element of a list. Existing parents are kept."""
    name, _, rest = path.partition(".")
    key = name.removesuffix("[]")
    if not rest:
        obj[key] = [value] if name != key else value
        return
    inner = obj.setdefault(key, [{}] if name != key else {})
    put(inner[0] if name != key else inner, rest, value)


def get(obj, path):
    for name in path.split("."):
        obj = {k.lower(): v for k, v in (obj or {}).items()}.get(name.removesuffix("[]").lower())
        if name.endswith("[]"):
            obj = obj[0] if obj else None
    return obj


def body_of(endpoint, name, value):
    body = {}
    beside = BESIDE.get(endpoint, {})
    for prefix in {"", max((p for p in beside if name.startswith(p)), key=len, default="")}:
        for path, other in beside.get(prefix, {}).items():
            put(body, path, copy.deepcopy(other))
    put(body, name, value)
    return body


def rows(place, *verdicts, only="", but="-"):
    return [pytest.param(e, n, json.loads(v), id=f"{e} {n}") for e, p, n, verdict, v in ROWS
            if p == place and verdict in verdicts and e.startswith(only) and not e.startswith(but)]


def import_image(lab, ref, *changes):
    """Imports an image with one file whose content is unique to it."""
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as t:
        info = tarfile.TarInfo("name")
        info.size = len(ref + str(changes))
        t.addfile(info, io.BytesIO((ref + str(changes)).encode()))
    query = urllib.parse.urlencode({"fromSrc": "-", "repo": ref, "changes": changes}, doseq=True)
    c = UnixHTTP(lab.sock(1), 30)
    c.request("POST", "/v1.44/images/create?" + query, tar.getvalue(), {"Content-Type": "application/x-tar"})
    answer = c.getresponse().read().decode()
    c.close()
    assert "error" not in answer, answer
    return json.loads(answer.splitlines()[-1])["status"]


def start(lab, name, command, **more):
    spec = {"Name": name, "Labels": {"a": "b"}, "Mode": {"Replicated": {"Replicas": 1}},
            "TaskTemplate": {"ContainerSpec": {
                "Image": "busybox:1", "Command": ["sh", "-c", command], "Labels": {"a": "b"},
                "Mounts": [{"Type": "volume", "Source": "data", "Target": "/data"}]},
                "RestartPolicy": {"Condition": "none"}, "Networks": [{"Target": "lan"}]}, **more}
    return lab.api("POST", "/services/create", spec)["ID"]


def container(lab, service):
    return lab.tasks(service)[0]["Status"]["ContainerStatus"]["ContainerID"]


@pytest.fixture(scope="module")
def lab():
    """A node outside a swarm. The tests first send invalid init requests, then one that sets every supported field."""
    lab = make_lab("contract", 1, join=False, images=())
    yield lab
    lab.down()


def test_every_row_has_a_verdict():
    assert {r[3] for r in ROWS} == {"done", "refused", "warned", "apart"}
    for endpoint, place, name, verdict, value in ROWS:
        assert json.loads(value) is not None and place in ("body", "query", "filter"), (endpoint, name)
        assert verdict != "apart" or isinstance(json.loads(value), str), f"{endpoint} {name}: where is it seen?"
    assert len({tuple(r[:3]) for r in ROWS}) == len(ROWS)


def is_warned_of(name, text):
    """Returns whether a warning names the field or an object that contains it."""
    path = name.replace("[]", "").removeprefix("Spec.") + "."
    return any(path.startswith(field + ".") for field in re.findall(r"([\w.-]+) is ignored", text))


def check_refused(lab, endpoint, name, value, path):
    method = endpoint.split(" ")[0]
    with pytest.raises(ApiError) as e:
        lab.api(method, path, body_of(endpoint, name, value) if method == "POST" else None)
    assert e.value.status in (400, 501)
    said = str(e.value.message).lower()
    known = set(name.replace("[]", "").lower().split("."))
    known -= {"spec", "name", "options", "tasktemplate", "containerspec"}
    assert any(p in said for p in known), f"{name}: {said}"


@pytest.mark.parametrize("endpoint,name,value", rows("body", "refused", only="POST /swarm/init"))
def test_unsupported_swarm_init_field_is_rejected_by_name(lab, endpoint, name, value):
    check_refused(lab, endpoint, name, value, "/swarm/init")
    assert lab.api("GET", "/info")["Swarm"]["LocalNodeState"] == "inactive"


def test_swarm_init_fields_round_trip(lab):
    done = [(r[2], json.loads(r[4])) for r in ROWS if r[0] == "POST /swarm/init" and r[3] == "done"]
    body = {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(1)}
    warned = [row.values[1:] for row in rows("body", "warned", only="POST /swarm/init")]
    for name, value in done + warned:
        put(body, name, value)
    lab.api("POST", "/swarm/init", body)
    swarm = wait_for("the swarm", lambda: lab.api("GET", "/swarm"))
    assert {n: get(swarm, n) for n, _ in done} == dict(done)
    for name, value in warned:
        assert (get(swarm, name) == value) == name.startswith("Spec.Raft."), name  # only those are stored
        wait_for(f"the warning about {name}", lambda: is_warned_of(name, lab.log(1)))


@pytest.fixture(scope="module")
def world(lab):
    """Creates objects that the filters can distinguish. Returns the values of the table's <placeholders>."""
    if lab.api("GET", "/info")["Swarm"]["LocalNodeState"] == "inactive":
        lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": lab.ip(1)})
    names = {"oldest": import_image(lab, "first:1")}
    lab.images("busybox")
    import_image(lab, "")
    names["newest"] = import_image(lab, "last:1", "LABEL a=b")

    def label_node():
        node = lab.nodes()[0]
        lab.api("POST", f"/nodes/{node['ID']}/update?version={node['Version']['Index']}", {"Labels": {"a": "b"}})
        return node

    node = wait_for("a label on the node", label_node)
    names["hostname"] = node["Description"]["Hostname"]
    wait_for("the mesh", lambda: [n for n in lab.api("GET", "/networks") if n["Name"] == "ingress"])
    lab.api("POST", "/networks/create", {"Name": "unused", "Driver": "overlay"})
    datum = {"Name": "walked", "Data": "eA==", "Labels": {"a": "b"}}
    names |= {"node": node["ID"],
              "network": lab.api("POST", "/networks/create",
                                 {"Name": "lan", "Driver": "overlay", "Labels": {"a": "b"}})["Id"],
              "secret": lab.api("POST", "/secrets/create", datum)["ID"],
              "config": lab.api("POST", "/configs/create", datum)["ID"]}
    lab.api("POST", "/volumes/create", {"Name": "spare", "Labels": {"a": "b"}})
    start(lab, "ended", "exit 3")
    wait_for("its end", lambda: [t for t in lab.tasks("ended") if t["Status"]["State"] == "failed"])
    names["earlier"] = container(lab, "ended")
    names["service"] = start(lab, "walked", "echo one; echo two >&2; echo three; sleep 100000", EndpointSpec={
        "Ports": [{"TargetPort": 80, "PublishedPort": 8087, "PublishMode": "host"}]})
    names["task"] = lab.wait_running("walked", 1)[0]["ID"]
    names["container"] = container(lab, "walked")
    start(lab, "every", "sleep 100000", Mode={"Global": {}})
    lab.wait_running("every", 1)
    names["later"] = container(lab, "every")
    wait_for("its words", lambda: ask(lab, "/services/walked/logs", stdout=1, stderr=1).count(b"\n") == 3)
    return names


def filled(world, value):
    text = json.dumps(value)
    for word, known in world.items():
        text = text.replace(f"<{word}>", known)
    return json.loads(text)


def ask(lab, path, **query):
    """Returns the response without the uptime of containers, or the text of the error."""
    try:
        answer = lab.api("GET", path + "?" + urllib.parse.urlencode(query))
    except ApiError as e:
        return str(e)
    for c in answer if path == "/containers/json" else ():
        c.pop("Status")
    return answer


PATHS = {"POST /nodes/{id}/update": "/nodes/<node>", "POST /swarm/update": "/swarm",
         "POST /secrets/{id}/update": "/secrets/<secret>", "POST /configs/{id}/update": "/configs/<config>"}


def post_path(lab, world, endpoint):
    """Returns the path to post to and the path to read the result from. None means: use the new ID."""
    path = endpoint.split(" ")[1]
    if endpoint not in PATHS:
        return path, None
    shown = filled(world, PATHS[endpoint])
    version = lab.api("GET", shown)["Version"]["Index"]
    return f"{shown}/update?version={version}", shown


@pytest.mark.parametrize("endpoint,name,value", rows("body", "refused", but="POST /swarm/init"))
def test_unsupported_field_is_rejected_by_name(lab, world, endpoint, name, value):
    check_refused(lab, endpoint, name, value, post_path(lab, world, endpoint)[0])


@pytest.mark.parametrize("endpoint,name,value", rows("body", "warned", but="POST /swarm/init") + [
    ("POST /services/create", "TaskTemplate.LogDriver.Options.max-sice", "1m"),
    ("POST /services/create", "TaskTemplate.Resources.MemorySwappiness", 9),
    ("POST /networks/create", "Options.x", "y"),
    ("POST /networks/create", "ConfigFrom.Network", "x")])
def test_ignored_field_gets_a_warning(lab, world, endpoint, name, value):
    path, shown = post_path(lab, world, endpoint)
    body = body_of(endpoint, name, value)
    if endpoint == "POST /services/create":
        put(body, "Mode.Replicated.Replicas", 0)
    log_start = len(lab.log(1))
    made = lab.api("POST", path, body)
    if shown:
        wait_for("the warning", lambda: is_warned_of(name, lab.log(1)[log_start:]))
    else:
        lab.api("DELETE", path.replace("create", made.get("ID") or made["Id"]))
        assert is_warned_of(name, made.get("Warning") or " ".join(made["Warnings"])), made


@pytest.mark.parametrize("endpoint,name,value", rows("body", "done", but="POST /swarm/init"))
def test_supported_field_round_trips(lab, world, endpoint, name, value):
    path, shown = post_path(lab, world, endpoint)
    body = filled(world, body_of(endpoint, name, value))
    if endpoint == "POST /services/create" and not name.startswith("Mode"):
        put(body, "Mode.Replicated.Replicas", 0)
    made = lab.api("POST", path, body)
    if shown is None:
        shown = path.replace("create", made.get("ID") or made.get("Id") or made["Name"])
    try:
        want = filled(world, value)

        def same():  # a network's addresses are allocated asynchronously
            o = lab.api("GET", shown + "/json" * shown.startswith("/containers"))
            have = get({**o.get("Spec", o), **o.get("Config", {})}, name)
            return have == want or isinstance(want, dict) and want.items() <= (have or {}).items()
        wait_for("it comes back", same, 5)
    finally:
        if path.endswith("create"):
            wait_for("it is gone", lambda: lab.api("DELETE", shown) is not None)


@pytest.mark.parametrize("endpoint,name,value", rows("body", "done", but="POST /swarm/init"))
def test_value_of_the_wrong_type_is_rejected_by_name(lab, world, endpoint, name, value):
    """A string instead of a number, for example, must not silently become the default."""
    wrong = "7" if isinstance(value, (int, float, dict)) else 7
    with pytest.raises(ApiError) as e:
        lab.api("POST", post_path(lab, world, endpoint)[0], filled(world, body_of(endpoint, name, wrong)))
    assert e.value.status in (400, 501)
    assert name.removesuffix("[]").split(".")[-1].lower() in str(e.value.message).lower()


@pytest.mark.parametrize("endpoint,name,value", rows("filter", "done"))
def test_filter_selects_only_matching_objects(lab, world, endpoint, name, value):
    path = endpoint.split(" ")[1]
    fits, other = (filled(world, value) + ["nosuch"])[:2]
    more = {"all": 1} if path == "/containers/json" else {}

    def found(v):
        answer = ask(lab, path, filters=json.dumps({name: [v]} if v else {}), **more)
        answer = answer.get("Volumes") if isinstance(answer, dict) else answer
        return {o.get("Id") or o.get("ID") or o["Name"] for o in answer} if isinstance(answer, list) else set()

    everything = found(None)
    assert found(fits) and found(fits) <= everything
    if fits == "true":
        assert not found("true") & found("false") and found("true") | found("false") == everything
    else:
        assert not found(other)


@pytest.mark.parametrize("endpoint,name,value", rows("query", "done"))
def test_query_parameter_changes_the_response(lab, world, endpoint, name, value):
    kind = endpoint.split("/")[1].removesuffix("s")
    path = endpoint.split(" ")[1].replace("{id}", world.get(kind, ""))
    usual = {"stdout": 1, "stderr": 1} if path.endswith("/logs") else {}
    assert ask(lab, path, **usual) != ask(lab, path, **{**usual, name: value})


@pytest.mark.parametrize("endpoint,name,value", rows("query", "refused"))
def test_unsupported_query_parameter_is_rejected_by_name(lab, world, endpoint, name, value):
    method, path = endpoint.split(" ")
    with pytest.raises(ApiError) as e:
        lab.api(method, path.replace("{id}", world["container"]) + f"?{name}={value}")
    assert e.value.status in (400, 501) and name in str(e.value.message)


@pytest.mark.parametrize("path,body,said", [
    ("/services/create", body_of("POST /services/create", "TaskTemplate.LogDriver.Name", "splunk"), "log driver"),
    ("/services/create", body_of("POST /services/create", MOUNT + "VolumeOptions.DriverConfig.Name", "r x"), "r x"),
    ("/services/create", body_of("POST /services/create", MOUNT + "Type", "cluster"), "cluster"),
    ("/networks/create", {"Name": "n", "Driver": "overlay", "EnableIPv6": True, "IPAM": {"Config": [
        {"Subnet": "fd78:1::/64"}, {"Subnet": "fd78:2::/64"}]}}, "second IPv6 subnet"),
])
def test_unsupported_values_are_rejected(lab, world, path, body, said):
    with pytest.raises(ApiError) as e:
        lab.api("POST", path, body)
    assert e.value.status in (400, 501) and said in str(e.value.message)


def test_image_prune_honours_filters(lab, world):
    def prune(**filters):
        query = urllib.parse.quote(json.dumps({"dangling": ["false"], **filters}))
        gone = lab.api("POST", f"/images/prune?filters={query}")["ImagesDeleted"] or []
        return {g["Untagged"] for g in gone if "Untagged" in g}

    assert prune(until=["1000000h"]) == set()
    assert prune(**{"label": ["a=b"], "label!": ["a"]}) == set()
    assert prune(label=["a=b"]) == {"last:1"}
    assert "first:1" in prune()
