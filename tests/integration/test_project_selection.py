# SPDX-License-Identifier: Apache-2.0
"""Git decides which files leave the laptop: with ordinary projects, and with a marked file in random ones."""
import os
import pathlib
import random
import re
import subprocess

import pytest

from helpers import earlier
from helpers.cli import swarm
from helpers.lab import make_lab
from helpers.ordinary_projects import PROJECTS, answer, deploy_and_answer
from helpers.project_folder import commit, git, write
from helpers.task_files import inside

SEEDS = int(os.environ.get("SWARM_SEEDS", "6"))
KEY = "# Recovery key of a swarm cluster. "
VARIABLES = {"SECRET_KEY": "1"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("selection", 1)
    yield lab
    lab.down()


def compose(keys):
    return {"compose.yaml": f"services:\n  app: {{command: sleep 100000, stop_grace_period: 0s, {keys},\n"
                            "    deploy: {update_config: {monitor: 1ms}}}\n"}


def create(folder, paths):
    for path, _, target in (path.partition("->") for path in paths.split()):
        if target:
            (folder / path).symlink_to(target)
        else:
            write(folder, {path: "SECRET_KEY=1\n"})


def lay_out(folder, project):
    commit(folder, {**compose(project.service), **project.files, **dict.fromkeys(project.tracked.split(), ""),
                    ".gitignore": project.gitignore.replace(" ", "\n")})
    create(folder, project.untracked)


def root_of(lab, stack):
    return pathlib.Path(inside(lab.wait_running(f"{stack}_app", 1)[0], "/"))


def work_on(lab, name, folder, rounds):
    """Each round has a commit and new untracked files, and is deployed from the laptop and from a shallow clone."""
    project, clone = PROJECTS[name], folder.parent / "ci" / folder.name
    for n in range(rounds):
        create(folder, project.later.format(n=n))
        commit(folder, {project.tracked.split()[0]: str(n), f"app{n}/views.py": "", f"api/app{n}/index.js": ""})
        swarm(lab, "deploy", "--detach", cwd=folder)
        subprocess.run(["rm", "-rf", clone], check=True, timeout=60)
        git(folder, "clone", "-q", "--depth=1", f"file://{folder}", clone)
        if name == "node":  # its service reads the file
            create(clone, ".env")
        swarm(lab, "deploy", *(["--detach"] if n + 1 < rounds else []), cwd=clone, env=VARIABLES)
    root = root_of(lab, folder.name)
    for path, _, _ in (path.partition("->") for path in project.untracked.split()):
        place = root / re.sub(r"^app/(public|wp-content)/", "app/", f"app/{path}") if name in ("vite", "wordpress") \
            else root / "app" / path
        place = root / "etc" / path if path.startswith("nginx/") else place
        assert os.path.lexists(place) == any(path.startswith(p) for p in project.needed.split()), path
    swarm(lab, "stack", "rm", "--volumes", "--force", folder.name)


@pytest.mark.parametrize("name, rounds", [
    ("laravel", 1), *(pytest.param(name, 10, marks=pytest.mark.slow) for name in PROJECTS)])
def test_ordinary_project_is_refused_at_most_once(lab, tmp_path, name, rounds):
    folder = tmp_path / f"{name}{rounds}"
    lay_out(folder, PROJECTS[name])
    assert deploy_and_answer(lab, folder, upload=PROJECTS[name].needed.split()) == 1
    work_on(lab, name, folder, rounds)


@pytest.mark.slow
@pytest.mark.parametrize("name", PROJECTS)
def test_stack_of_2_0_is_refused_at_most_once(lab, tmp_path, name):
    def deploy_as_2_0(*options):
        return swarm(lab, "deploy", *options, cwd=folder, check=False,
                     program=earlier.cached_release(earlier.PREVIOUS) + "/swarm")

    earlier.skip_without(earlier.PREVIOUS)
    folder, needed = tmp_path / f"old-{name}", PROJECTS[name].needed.split()
    lay_out(folder, PROJECTS[name])
    options = [f"--upload={path}" for path in needed if name != "vite" and path != "public/storage"]
    first = deploy_as_2_0(*options)
    if first.returncode != 0:  # a build would copy .env
        commit(folder, {".dockerignore": ".env\n"})
        assert deploy_as_2_0(*options).returncode == 0, first.output
    assert deploy_and_answer(lab, folder, upload=needed) <= 1
    work_on(lab, name, folder, 10)


def test_build_that_needs_an_upload_is_refused_in_a_clone(lab, tmp_path):
    folder, clone = tmp_path / "needs", tmp_path / "ci/needs"
    commit(folder, {**compose("build: ."), "Dockerfile": "FROM busybox:1\nCOPY . /app\n"})
    create(folder, "model.bin")
    assert deploy_and_answer(lab, folder, upload=["model.bin"]) == 1
    git(folder, "clone", "-q", folder, clone)
    assert "./model.bin is missing, and a build needs it" in swarm(lab, "deploy", cwd=clone, fails=True).stderr
    assert (root_of(lab, "needs") / "app/model.bin").exists()
    swarm(lab, "stack", "rm", "needs")


def track(folder, files):
    write(folder, files)
    git(folder, "add", *files)
    git(folder, "commit", "-qm", "change")


def new_project(tmp_path, name, keys, files):
    folder = tmp_path / name
    commit(folder, {**compose(keys), **files})
    return folder


def test_build_gets_neither_the_repository_nor_undecided_paths(lab, tmp_path):
    folder = new_project(tmp_path, "repo", "build: .", {
        "Dockerfile": "FROM busybox:1\nRUN --mount=target=/s cp -r /s /app\n"})
    create(folder, "notes dist/app.js dist/app.map")
    assert "./notes" in swarm(lab, "deploy", cwd=folder, fails=True).stderr
    typo = swarm(lab, "deploy", "--no-upload=notes", "--upload=dist", "--no-upload=dist/map", cwd=folder, fails=True)
    assert "--no-upload ./dist/map: this path does not exist" in typo.stderr
    swarm(lab, "deploy", "--no-upload=notes", "--upload=dist", "--no-upload=dist/app.map", cwd=folder)
    track(folder, {"Dockerfile": "FROM busybox:1\nCOPY . /app\n"})
    swarm(lab, "deploy", cwd=folder)
    app = root_of(lab, "repo") / "app"
    assert sorted(os.listdir(app)) == ["Dockerfile", "compose.yaml", "dist"] and os.listdir(app / "dist") == ["app.js"]

    swarm(lab, "deploy", "--upload=.git", cwd=folder)
    assert (root_of(lab, "repo") / "app/.git/HEAD").exists()
    for name in ("app.js", "app.map"):
        (folder / "dist" / name).unlink()
    assert "./dist has none of the untracked files" in swarm(lab, "deploy", cwd=folder, fails=True).stderr
    swarm(lab, "stack", "rm", "repo")


def test_onbuild_of_a_base_image_gets_no_undecided_path(lab, tmp_path):
    write(tmp_path / "base", {"Dockerfile": "FROM busybox:1\nONBUILD COPY . /app\n"})
    swarm(lab, "build", "-t", "onbuild:1", tmp_path / "base")
    folder = new_project(tmp_path, "onbuild", "build: .", {"Dockerfile": "FROM onbuild:1\n"})
    create(folder, "notes")
    assert "notes, which Git does not track" in swarm(lab, "deploy", cwd=folder, fails=True).stderr
    swarm(lab, "deploy", "--no-upload=notes", cwd=folder)
    assert sorted(os.listdir(root_of(lab, "onbuild") / "app")) == ["Dockerfile", "compose.yaml"]
    swarm(lab, "stack", "rm", "onbuild")


def test_decisions_follow_git_in_a_mount_that_tasks_have_written(lab, tmp_path):
    folder = new_project(tmp_path, "follow", "image: 'busybox:1', volumes: ['./www:/www']",
                         {"www/index": "", "www/key": "k", "www/db.json": "[]"})
    create(folder, "www/vendor/a www/vendor/b www/draft www/logo")
    assert deploy_and_answer(lab, folder, upload=["www/vendor", "www/logo"]) == 1
    swarm(lab, "service", "exec", "follow_app", "sh", "-c", "echo '[1]' >/www/db.json")
    git(folder, "rm", "-q", "--cached", "www/key", "www/db.json")
    git(folder, "add", "www/draft", "www/logo")
    (folder / "www/vendor/b").unlink()
    r = swarm(lab, "deploy", "--no-upload=www/key", "--no-upload=www/db.json", cwd=folder)
    www = root_of(lab, "follow") / "www"
    assert "WARNING" not in r.output and (www / "db.json").read_text() == "[1]\n"
    assert sorted(os.listdir(www)) == ["db.json", "draft", "index", "logo", "vendor"]
    assert os.listdir(www / "vendor") == ["a"]

    git(folder, "rm", "-qf", "www/logo")
    r = swarm(lab, "deploy", "--no-upload=www/vendor", cwd=folder)
    swarm(lab, *re.search(r"after this deploy: .*?swarm (.*)", r.stderr)[1].split())
    assert sorted(os.listdir(root_of(lab, "follow") / "www")) == ["db.json", "draft", "index"]
    swarm(lab, "stack", "rm", "--volumes", "--force", "follow")


def test_path_that_one_mount_names_reaches_no_other_mount_or_build_unasked(lab, tmp_path):
    folder = new_project(tmp_path, "nested", "build: ., volumes: ['.:/www:ro', './certs:/certs:ro']",
                         {"Dockerfile": "FROM busybox:1\nCOPY . /app\n"})
    create(folder, "certs/key")
    refusal = swarm(lab, "deploy", cwd=folder, fails=True).stderr
    assert "this mount would get ./certs" in refusal and "a build would take ./certs" in refusal
    assert "--no-upload" not in refusal
    track(folder, {".dockerignore": "certs\n"})
    swarm(lab, "deploy", "--upload=certs", cwd=folder)
    git(folder, "clone", "-q", folder, tmp_path / "ci/nested")
    swarm(lab, "deploy", cwd=tmp_path / "ci/nested")
    root = root_of(lab, "nested")
    assert (root / "certs/key").exists() and (root / "www/certs/key").exists() and not (root / "app/certs").exists()
    swarm(lab, "stack", "rm", "nested")


def test_checkout_that_git_does_not_trust_is_refused(lab, tmp_path):
    folder = new_project(tmp_path, "foreign", "image: 'busybox:1', volumes: ['.:/www:ro']", {})
    subprocess.run(["chown", "-R", "4321", folder], check=True, timeout=60)
    env = {"GIT_CONFIG_GLOBAL": str(tmp_path / "config"), "GIT_CONFIG_NOSYSTEM": "1"}
    refusal = swarm(lab, "deploy", cwd=folder, env=env, fails=True).stderr
    subprocess.run(refusal.splitlines()[-1], shell=True, env={**os.environ, **env}, check=True, timeout=60)
    swarm(lab, "deploy", "--dry-run", cwd=folder, env=env)


def test_worktree_without_its_clone_is_refused(lab, tmp_path):
    folder = new_project(tmp_path, "clone", "image: 'busybox:1', volumes: ['.:/www:ro']", {})
    git(folder, "worktree", "add", "-q", tmp_path / "tree")
    folder.rename(tmp_path / "moved")
    assert "git worktree repair" in swarm(lab, "deploy", cwd=tmp_path / "tree", fails=True).stderr
    git(tmp_path / "moved", "worktree", "repair")
    swarm(lab, "deploy", "--dry-run", cwd=tmp_path / "tree")


def obey(lab, rnd, folder, marked):
    """Deploys, and takes any of the ways that a refusal offers. Returns whether that has named the marked file."""
    r = swarm(lab, "deploy", cwd=folder, check=False)
    if r.returncode == 0:
        return False
    options = answer(r.stderr)
    asked = [word.removeprefix("./") for word in options if word.startswith("./")]
    above = [path for path in asked if marked is not None and pathlib.PurePath(marked).is_relative_to(path)]
    way = rnd.choice(["no-upload", "no-upload", "upload", "git", "dockerignore"])
    if way == "dockerignore" and r.stderr.startswith("a build would"):
        with open(folder / ".dockerignore", "a") as f:
            f.write(r.stderr.partition(".dockerignore:\n")[2].replace("    ", ""))
        options = []
    elif way == "git" and above:
        git(folder, "add", "-f", "--", *asked)
        options = []
    elif way == "upload":
        options = answer(r.stderr, above)
    swarm(lab, "deploy", *options, cwd=folder)
    return way in ("upload", "git") and bool(above)


@pytest.mark.parametrize("seed", range(SEEDS))
def test_marked_file_reaches_no_node_and_no_image_unless_something_names_it(lab, tmp_path, seed):
    rnd, folder = random.Random(seed), tmp_path / f"random{seed}"
    tracked, untracked = [".", "src", "src/lib", "my conf"], ["dist", "src/cache"]
    mounts = {source: rnd.choice(["", ":ro"]) for source in rnd.sample(tracked + untracked, rnd.randint(0, 2))}
    copied = rnd.sample([".", "src", "*", "dist", "src/*"], rnd.randint(0 if mounts else 1, 2))
    volumes = [f"./{source}:/m{i}{mode}" for i, (source, mode) in enumerate(mounts.items())]
    commit(folder, {**compose(f"build: ., volumes: {volumes}"), **{f"{d}/file": "" for d in tracked},
                    "Dockerfile": "FROM busybox:1\n" + "".join(f"COPY {s} /c{i}/\n" for i, s in enumerate(copied)),
                    ".gitignore": "\n".join(rnd.sample(["*.key", "dist", "cache/", "new", "/src/*.key"], 3))})
    write(folder, {f"{d}/file": "" for d in untracked})
    if mounts.get("dist") == "" or mounts.get("dist") == ":ro" and mounts.get(".") == "":
        (folder / "dist/file").unlink()  # or it would be refused as the output of a build
    obey(lab, rnd, folder, None)

    for round_ in range(3):
        mark = f"mark-{seed}-{round_}-{os.getpid()}-end"
        is_key = rnd.random() < 0.25
        below = rnd.choice(["", "new/", f"n{round_}/deep/"])
        marked = os.path.normpath(f"{rnd.choice(tracked + untracked)}/{below}{round_}{rnd.choice(['.key', '.txt'])}")
        write(folder, {marked: (KEY if is_key else "") + mark})
        chosen = obey(lab, rnd, folder, marked)
        remembered = lab.api("GET", f"/stacks/{folder.name}")["Inputs"]["Uploads"]
        uploads = [path for path, is_sent in remembered.items() if is_sent]
        named = chosen or any(pathlib.PurePath(marked).is_relative_to(path)
                              for path in [*(p for p in [*mounts, *copied] if p in untracked), *uploads])
        found = subprocess.run(["grep", "-rlsF", "-D", "skip", mark, f"/var/lib/swarm-lab/{lab.name}"], text=True,
                               capture_output=True, timeout=60).stdout
        assert not found or (named and not is_key), (marked, mounts, copied, found)
        assert found or not chosen or is_key, (marked, mounts, copied)
    swarm(lab, "stack", "rm", "--volumes", "--force", folder.name)
