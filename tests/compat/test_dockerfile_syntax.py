# SPDX-License-Identifier: Apache-2.0
"""Current Dockerfile syntax: flags of COPY and ADD, RUN mounts and here-documents."""
import os
import subprocess
import tarfile

import pytest

from helpers.lab import make_lab
from helpers.third_party import find_clients, find_version2


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("today", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def classic(monkeypatch):
    monkeypatch.setenv("DOCKER_BUILDKIT", "0")


@pytest.fixture
def context(tmp_path):
    for name in ("src/a/one.txt", "src/a/two.md", "src/b/three.txt", "src/b/deep/four.txt", "top.txt", "top.md"):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(name + "\n")
        path.chmod(0o640)
    with tarfile.open(tmp_path / "packed.tar", "w") as tar:
        tar.add(tmp_path / "src/a", "a")
    return tmp_path


def build(lab, context, dockerfile, *args, check=True):
    (context / "Dockerfile").write_text(dockerfile)
    return lab.docker("build", *args, str(context), check=check)


def files(lab, context, lines, *args):
    """Builds the lines and returns the files below /x."""
    text = f"FROM busybox:1\nWORKDIR /x\n{lines}\n"
    ident = build(lab, context, text, "-q", *args).stdout.strip()
    return set(lab.docker("run", "--rm", ident, "find", "-type", "f").stdout.split())


def test_copy_exclude_skips_matching_files(lab, context):
    assert files(lab, context, "COPY --exclude=*.md --exclude=b/deep src .") == {
        "./a/one.txt", "./a/two.md", "./b/three.txt"}
    assert files(lab, context, "COPY --exclude=**/*.txt --exclude=!a/one.txt src .") == {"./a/one.txt", "./a/two.md"}
    assert files(lab, context, "COPY --exclude=*.md top.* .") == {"./top.txt"}
    assert files(lab, context, "COPY --exclude=* top.md ./") == set()


def test_copy_parents_keeps_directories(lab, context):
    assert files(lab, context, "COPY --parents src/a/one.txt src/b/*.txt .") == {
        "./src/a/one.txt", "./src/b/three.txt"}
    assert files(lab, context, "COPY --parents src/./**/*.txt .") == {
        "./a/one.txt", "./b/three.txt", "./b/deep/four.txt"}
    assert files(lab, context, "FROM busybox:1 AS of\nCOPY src /s\nFROM busybox:1\nWORKDIR /x\n"
                               "COPY --parents --exclude=**/b --from=of /s/./a /s/./b .") == {
        "./a/one.txt", "./a/two.md"}
    failed = build(lab, context, "FROM busybox:1\nCOPY --parents src/none.txt /\n", check=False)
    assert "none.txt: file does not exist" in failed.stderr


def test_copy_chmod_accepts_symbolic_modes(lab, context):
    text = """\
FROM busybox:1
COPY --chmod=u=rwX,go=rX src /letters
COPY --chmod=0600 --chown=5:6 --link top.txt /octal
RUN stat -c '%a %u:%g' /letters/b /letters/b/three.txt /octal > /said
CMD cat /said
"""
    build(lab, context, text, "-t", "modes:1")
    assert lab.docker("run", "--rm", "modes:1").stdout.splitlines() == ["755 0:0", "644 0:0", "600 5:6"]
    failed = build(lab, context, "FROM busybox:1\nCOPY --chmod=u=rwz top.txt /\n", check=False)
    assert "invalid chmod parameter: 'u=rwz'" in failed.stderr


def test_add_unpack_false_keeps_the_archive(lab, context):
    assert files(lab, context, "ADD --unpack=false packed.tar .") == {"./packed.tar"}
    assert files(lab, context, "ADD packed.tar .") == {"./a/one.txt", "./a/two.md"}


def test_run_mounts_files_from_other_stages(lab, context):
    text = """\
FROM busybox:1 AS tools
RUN mkdir -p /a/b && echo tool > /a/b/t && ln -s b/t /a/link
FROM busybox:1
RUN --mount=from=tools,source=/a,target=/m cat /m/b/t > /said && ! touch /m/new
RUN --mount=from=tools,source=/a/link,target=/one/file cat /one/file >> /said
RUN --mount=from=tools,target=/m,rw touch /m/new && ls /m/new >> /said
RUN --mount=from=tools,target=/m test ! -e /m/new
RUN --mount=type=cache,from=tools,source=/a,target=/c echo x >> /c/log && cat /c/b/t /c/log >> /said
RUN --mount=type=cache,from=tools,source=/a,target=/c cat /c/log >> /said
CMD cat /said
"""
    build(lab, context, text, "-t", "mounted:1")
    assert lab.docker("run", "--rm", "mounted:1").stdout.split() == ["tool", "tool", "/m/new", "tool", "x", "x"]


def test_heredoc_can_have_a_shebang(lab, context):
    text = """\
FROM busybox:1
RUN <<EOF
#!/bin/awk -f
BEGIN { print "of awk" > "/said" }
EOF
RUN <<-EOF
\techo "of the shell" >> /said
EOF
COPY <<ONE <<TWO /docs/
1
ONE
2
TWO
CMD cat /said /docs/ONE /docs/TWO; ls /dev/pipes
"""
    build(lab, context, text, "-t", "documents:1")
    assert lab.docker("run", "--rm", "documents:1", check=False).stdout.splitlines() == [
        "of awk", "of the shell", "1", "2"]


def test_build_secret_leaves_no_trace(lab, context):
    word = "s3cr3t" + os.urandom(8).hex()
    (context / "secret").write_text(word)
    (context / ".dockerignore").write_text("secret\n")
    (context / "Dockerfile").write_text("""\
FROM busybox:1
RUN --mount=type=secret,id=a,target=/new/place,uid=5,mode=0444 \\
    --mount=type=secret,id=a,env=WORD \\
    stat -c '%a %u' /new/place > /said; md5sum < /new/place >> /said; printf %s "$WORD" | md5sum >> /said
RUN --mount=type=secret,id=a wc -c < /run/secrets/a >> /said
RUN ls -d /new /run/secrets; env; true
CMD cat /said
""")
    env = dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1), DOCKER_BUILDKIT="1", BUILDKIT_PROGRESS="plain")
    told = subprocess.run([find_version2(), "build", "-t", "secret:1", "--secret", f"id=a,src={context}/secret",
                           str(context)], env=env, capture_output=True, text=True, check=True, timeout=60).stderr
    assert "WORD=" not in told and " /new\n" not in told and " /run/secrets\n" not in told, told
    owner, first, second, size = lab.docker("run", "--rm", "secret:1").stdout.splitlines()
    assert owner == "444 5" and first == second and size == str(len(word))
    state = lab.api("GET", "/info")["DockerRootDir"]
    assert subprocess.run(["grep", "-rl", word, state], capture_output=True, check=False, timeout=60).stdout == b""


def test_named_build_contexts(lab, context, tmp_path_factory):
    """They take precedence over stages and images of the same name. A change in one invalidates the steps using it."""
    clients = find_clients(tmp_path_factory.mktemp("docker") / "config")
    other = tmp_path_factory.mktemp("other")
    (context / "Dockerfile").write_text("""\
FROM absent:1 AS other
RUN exit 1
FROM absent:2
COPY --from=other word /copied
RUN --mount=from=other,target=/m cat /m/word > /mounted
CMD cat /copied /mounted
""")
    for word in ("one", "two"):
        (other / "word").write_text(word + "\n")
        contexts = ("--build-context", f"other={other}", "--build-context", "absent:2=docker-image://busybox:1")
        subprocess.run([clients.docker, "build", "-t", "named:1", *contexts, str(context)], env=clients.env(lab),
                       check=True, timeout=60, capture_output=True)
        assert lab.docker("run", "--rm", "named:1").stdout.split() == [word, word]


def test_mount_points_are_removed_after_the_run_step(lab, context):
    text = """\
FROM busybox:1
RUN --mount=type=cache,target=/new/cache/ --mount=type=tmpfs,target=/tmp/t touch /new/other
RUN <<EOF
find /new /tmp > /said
EOF
CMD cat /said
"""
    build(lab, context, text, "-t", "places:1")
    assert lab.docker("run", "--rm", "places:1").stdout.split() == ["/new", "/new/other", "/tmp"]


def test_classic_builder_creates_volume_directories_in_run_steps(lab, context):
    build(lab, context, "FROM busybox:1\nVOLUME /a/b\nRUN true\n", "-t", "volume:1")
    build(lab, context, "FROM scratch\nCOPY --from=volume:1 /a /a\n", "-t", "volume:2")


def test_squash_merges_the_new_layers(lab, context):
    """CLIs request it only from daemons that report experimental mode, but API clients may always request it."""
    build(lab, context, "FROM busybox:1\nRUN mkdir -p /o/inner && touch /o/old /o/inner/old\n", "-t", "layers:base")
    (context / "Dockerfile").write_text("""\
FROM layers:base
RUN mkdir /d && echo 1 > /d/a && echo 2 > /d/b && ln /d/b /d/c
RUN rm /d/a /bin/awk && chmod 700 /tmp && rm -r /o && mkdir -p /o/inner && echo x > /o/new
RUN rm -r /d && echo now a file > /d
CMD find / -xdev ! -path '/dev*' ! -path '/etc/hos*' ! -path '/etc/resolv.conf' ! -path '/proc*' ! -path '/sys*' \\
        -exec stat -c '%n %a %u %F' {} + | sort
""")
    lab.docker("build", "-t", "layers:many", str(context))
    tar = subprocess.run(["tar", "-c", "-C", str(context), "Dockerfile"], capture_output=True, check=True,
                         timeout=20).stdout
    for _ in range(2):
        told = subprocess.run(["curl", "-s", "--data-binary", "@-", "-H", "Content-Type: application/x-tar",
                               "--unix-socket", lab.sock(1), "http://engine/v1.44/build?t=layers:one&squash=1"],
                              input=tar, check=True, capture_output=True, timeout=60).stdout.decode()
        assert "Successfully tagged layers:one" in told, told
    layers = [len(lab.api("GET", f"/images/layers:{tag}/json")["RootFS"]["Layers"]) for tag in ("many", "one")]
    assert layers == [5, 3]
    assert lab.docker("run", "--rm", "layers:one").stdout == lab.docker("run", "--rm", "layers:many").stdout
    assert len(lab.api("GET", "/images/layers:one/history")) > 4


@pytest.mark.parametrize("text, why", [
    ("# syntax=other/language:1\nFROM busybox:1\n", "the frontend other/language:1 is not supported"),
    ("FROM busybox:1\nRUN --security=insecure true\n", "RUN --security=insecure is not supported"),
    ("FROM busybox:1\nRUN --device=gpu true\n", "RUN --device is not supported"),
    ("FROM busybox:1\nRUN --mount=type=volume,target=/x true\n", 'unsupported mount type "volume"'),
    ("# check=error=true\nFROM busybox:1\nCMD x\n", "lint violation found for rules: JSONArgsRecommended")])
def test_unsupported_features_are_rejected_before_any_step_runs(lab, context, text, why):
    failed = build(lab, context, text, check=False)
    assert failed.returncode == 1 and why in failed.stderr and "Running in" not in failed.stdout


def test_stages_get_the_automatic_platform_args(lab, context):
    text = """\
ARG OF=$TARGETOS
FROM --platform=$BUILDPLATFORM busybox:1
ARG OF TARGETPLATFORM TARGETARCH=mine
RUN echo "$OF $TARGETPLATFORM $TARGETARCH" > /said
CMD cat /said
"""
    build(lab, context, text, "-t", "platform:1")
    words = lab.docker("run", "--rm", "platform:1").stdout.split()
    assert words[0] == "linux" and words[1].startswith("linux/") and words[2] == "mine"


def test_proxy_args_are_set_in_upper_and_lower_case(lab, context):
    out = build(lab, context, "FROM busybox:1\nRUN env\n", "--no-cache", "--build-arg", "http_proxy=http://p:1").stdout
    assert "HTTP_PROXY=http://p:1" in out.split() and "http_proxy=http://p:1" in out.split()
