# SPDX-License-Identifier: Apache-2.0
"""The user of one project: edits and commits its files, runs commands, obeys refusals, and writes rows."""
import itertools
import pathlib
import re
import shutil
import subprocess
from collections.abc import Callable, Collection
from dataclasses import replace

from helpers.project_folder import write
from life import edits, promises, refusals
from life.cluster import GIT, Cluster, Container
from life.edits import Choices
from life.project import BROKEN, PATHS, Kind, Project, files
from life.promises import Broken, Key, Stack

STEPS = range(1, 21)
HISTORIES = itertools.count(1)
REFUSALS_MAX = 24     # of one command; each is answered by one remedy
REPORT_SECONDS = 1.5  # after a first write, until the leader knows of it
WAIT = "--wait-timeout 45s"


def git(folder: pathlib.Path, *words: str) -> None:
    subprocess.run([GIT, "-c", "user.name=ann", "-c", "user.email=ann@example.org", "-c", "maintenance.auto=false",
                    *words], cwd=folder, check=True, env={})


class User:
    def __init__(self, cluster: Cluster, folder: pathlib.Path, seed: int, say: Callable[[str], None]) -> None:
        """folder is an empty directory. say gets a line for each edit, command and line of output."""
        self.cluster, self.seed, self.say = cluster, seed, say
        self.folder = folder / "project"
        self.prefix = folder.name  # of all names, so that several histories can use one cluster
        self.production = Stack("production", self.prefix + "shop")
        self.staging: Stack | None = None
        self.retired: list[Stack] = []
        self.has_removed_data = False
        self.commits: list[Project] = []  # each has its index as a tag
        self.rows = itertools.count(1)
        self.c = Choices(seed, 0)
        # A history with few kinds of steps and mounts reaches states that the others would prevent.
        self.kinds = [kind for kind in Kind if self.c.chance(60)] or [Kind.VOLUME]
        self.edits = {edit: weight for edit, weight in edits.EDITS.items() if self.c.chance(75)} or edits.EDITS
        self.actions = {self.edit: 14} | {action: weight for action, weight in {
            self.roll_back: 4, self.deploy_stale_commit: 3, self.remove_and_redeploy: 1, self.rename_project: 2,
            self.deploy_staging: 3, self.remove_staging: 1, self.deploy_broken_release: 1}.items() if self.c.chance(75)}

    def live(self, steps: Collection[int]) -> None:
        """Runs the steps with these numbers, from 1. Raises Broken."""
        self.folder.mkdir()
        git(self.folder, "init", "-q", "--template=", "-b", "main")
        self.c.kinds = self.kinds
        self.commit("the first version", edits.first_project(self.c))
        self.deploy(self.production)
        for step in steps:
            self.c = Choices(self.seed, step, self.kinds)
            action, = self.c.choices(list(self.actions), list(self.actions.values()))
            self.say(f"step {step}: {action.__name__}")
            action()

    def stacks(self) -> list[Stack]:
        return [s for s in (self.production, self.staging) if s is not None]

    def others(self, stack: Stack) -> list[Stack]:
        return [s for s in self.stacks() if s is not stack]

    # ---- the files ----

    @property
    def head(self) -> Project:
        return self.commits[-1]

    def write_files(self, folder: pathlib.Path, project: Project, name: str, message: str) -> None:
        is_new = not (folder / "compose.yaml").exists()
        shutil.rmtree(folder / "images", ignore_errors=True)
        write(folder, files(project, name, self.prefix, self.cluster.folders, self.cluster.has_real_nodes))
        if is_new or self.cluster.has_real_nodes:  # otherwise compose.yaml is the only file
            git(folder, "add", "-A")
        git(folder, "commit", "-qa", "--allow-empty", "-m", message)

    def commit(self, what: str, project: Project) -> None:
        self.say(f"  commit {len(self.commits)}, {what}: {project}")
        self.write_files(self.folder, project, self.production.name, what)
        self.commits.append(project)

    def make_edit(self) -> None:
        for edit in self.c.choices(list(self.edits), list(self.edits.values()), k=8):
            if (project := edit(self.head, self.c)) != self.head:
                self.commit(edit.__name__, project)
                return

    # ---- commands ----

    def run(self, command: str, folder: pathlib.Path | None = None) -> tuple[int, str]:
        status, output = self.cluster.shell(command, folder or self.folder)
        self.say(f"  $ {command}" + "".join(f"\n      {line}" for line in output.splitlines()) +
                 f"\n      exit {status}" * (status != 0))
        return status, output

    def run_or_fail(self, command: str, kind: str, folder: pathlib.Path | None = None) -> str:
        status, output = self.run(command, folder)
        if status != 0:
            raise Broken(kind, command)
        return output

    def obey(self, stack: Stack, project: Project, refusal: refusals.Refusal) -> bool:
        """Pastes one of its commands. Returns False if the remedy that the user wants is an edit."""
        continues = self.c.chance(55)
        # Nobody continues with the data of another stack, or of a name that the project had long ago.
        is_foreign = refusal.removed_stack not in ("", stack.deployed_as) or "earlier data of stack" in refusal.reason
        if is_foreign:
            continues = False
        elif refusal.to_continue is None and self.c.chance(50):
            continues = False
        command = refusal.to_continue if continues else refusal.to_start_empty
        if command is None or ("volume export" in command and not self.cluster.has_real_nodes):
            return False
        output = self.run_or_fail(command, "a remedy fails")
        self.cluster.wait(REPORT_SECONDS if "swarm volume" in command else 0)

        stack.has_decisions = True
        if not is_foreign:
            promises.note_decision(stack, project, refusal, continues, output)
        return True

    def give_up(self, stack: Stack) -> bool:
        self.say("  the user gives up")
        stack.has_given_up |= stack.has_decisions and stack.has_continued
        self.check_all()
        return False

    def submit(self, stack: Stack, project: Project, command: str, has_other_mounts: bool = False) -> bool:
        """Repeats a deploy or a rollback of project until it is accepted. Returns False if the user gives up.
        has_other_mounts: the user knows that, whatever the files say."""
        obeyed = None
        for _ in range(REFUSALS_MAX):
            status, output = self.run(command)
            found = refusals.read(output)
            if "was withdrawn" in output:  # the user corrects it, and takes no service back
                output = re.sub(r".*(was not taken back|--downgrade).*", "", output)
            downgrade = re.findall(r"run: (swarm rollback .*--downgrade.*)", output)
            if status == 0 or "was not taken back" in output:
                promises.note_command(stack, command, output)
            if status == 0:
                self.accept(stack, project)
                return True
            may_refuse = has_other_mounts or promises.touches_data(stack, project, self.others(stack) + self.retired,
                                                                   self.has_removed_data)
            if "--allow-older" in output and "--allow-older" not in command:
                command = command.replace("swarm deploy", "swarm deploy --allow-older")
            elif held := re.findall(r"Service \S+_(\w+) was not taken back", output):
                assert stack.project is not None
                mixed = project
                for service in stack.project.services:
                    mixed = mixed.with_service(service) if service.name in held else mixed
                self.accept(stack, mixed)
                if self.c.chance(50):
                    return True
                command, obeyed = downgrade[-1], None
            elif downgrade and downgrade[-1] != command:
                command = downgrade[-1]
            elif not found and any(s.image == BROKEN and refusals.names(output, s.name) for s in project.services):
                return True
            elif not found and may_refuse and re.search("waiting for (volume|folder).*was withdrawn", output, re.S):
                return self.give_up(stack)  # a wait in place of a refusal
            elif not found:
                raise Broken(f"{' '.join(command.split()[:2])} fails", command)
            elif not may_refuse:
                raise Broken("an edit that touches no data is refused", found[0].reason)
            elif obeyed is not None and obeyed in found:  # a later command may undo it, as for two data and one path
                raise Broken("a remedy does not end its refusal", obeyed.text)
            elif not self.obey(stack, project, obeyed := self.c.choice(found)):
                return self.give_up(stack)
        raise Broken("the refusals do not end", command)

    def deploy_command(self, stack: Stack, with_name: bool = False) -> str:
        if stack is self.production:
            return f"swarm deploy {WAIT}" + f" {stack.name}" * with_name
        write(self.folder.parent, {"staging.env": f"SUFFIX={stack.suffix}\n"})
        return f"swarm deploy {WAIT} --env-file ../staging.env {stack.name}"

    def deploy(self, stack: Stack) -> None:
        """Deploys the last commit. If a refusal needs an edit, the user goes back to what has worked."""
        for _ in range(8):
            if self.submit(stack, self.head, self.deploy_command(stack)):
                return
            if stack is not self.production:
                if edits.separate_staging(self.head) == self.head:
                    return
                self.commit("separate_staging", edits.separate_staging(self.head))
                continue
            assert stack.project is not None, "the first deploy cannot be refused"
            stack.name = stack.deployed_as
            self.commit("revert", stack.project)
        raise Broken("the refusals do not end", "the files that have worked are refused")

    # ---- rows ----

    def containers(self, stack: Stack, project: Project) -> dict[str, list[Container]]:
        result = {}
        for service in project.services:
            for _ in range(100):  # tasks of a former version may still be stopping
                result[service.id] = self.cluster.containers(f"{stack.name}_{service.name}")
                if len(result[service.id]) == service.replicas:
                    break
                self.cluster.wait(0.1)
            else:
                raise Broken("a service does not run", f"{service} has {len(result[service.id])} replicas")
        return result

    def check(self, stack: Stack, project: Project) -> dict[str, list[Container]]:
        containers = self.containers(stack, project)
        promises.check_rows(stack, project, containers, self.others(stack))
        return containers

    def check_all(self, but: Stack | None = None) -> None:
        """Nothing has changed for the stacks that run."""
        for stack in self.stacks():
            if stack is not but and stack.is_running and stack.project is not None:
                # A decision is stored, and applies only to the next deploy.
                decided = [key for key, db in stack.databases.items() if db.may_start_empty and not db.is_emptied]
                for key in decided:
                    stack.databases[key].may_start_empty = False
                self.check(stack, stack.project)
                for key in decided:
                    stack.databases[key].may_start_empty = True

    def accept(self, stack: Stack, project: Project) -> None:
        stack.present_mounts = self.cluster.mounts(stack.name)
        containers = self.check(stack, project)
        stack.project, stack.deployed_as, stack.is_running, stack.has_decisions = project, stack.name, True, False
        revision = self.cluster.get(f"/stacks/{stack.name}")["Revision"]
        stack.revisions[revision] = project
        stack.mounts[revision] = stack.present_mounts
        self.write_rows(stack, containers)
        self.check(stack, project)
        self.check_all(but=stack)

    def write_rows(self, stack: Stack, containers: dict[str, list[Container]]) -> None:
        """Some databases stay empty, because those must not cause a refusal."""
        n_data = len(stack.data)
        for id, replicas in containers.items():
            for (i, container), path in itertools.product(enumerate(replicas), PATHS):
                database = stack.databases[Key(id, i, path)]
                if database.mount_point is None or not (database.rows or self.c.chance(80)):
                    continue
                row = f"{stack.label} {next(self.rows)}"
                container.append(path, row)
                database.rows = container.rows(path)
                if database.rows == [row]:
                    stack.data.add(row)
                    self.say(f"  {stack.name}_{database.layout.service.name}.{i + 1} writes '{row}' to {path}")
        if len(stack.data) > n_data:
            self.cluster.wait(REPORT_SECONDS)

    # ---- steps ----

    def edit(self) -> None:
        """Some edits are deployed only together with the next."""
        self.make_edit()
        if self.c.chance(70):
            self.deploy(self.production)

    def deploy_broken_release(self) -> None:
        """It is withdrawn, or it or one of its services stays until the user deploys a correction."""
        stack = self.production
        self.make_edit()
        correction = self.head
        self.commit("add_broken_service", edits.add_broken_service(self.head, self.c))
        is_accepted = self.submit(stack, self.head, self.deploy_command(stack))
        self.commit("the correction", correction)
        record = self.cluster.get(f"/stacks/{stack.name}") if is_accepted else {}
        if is_accepted and (record["State"] != "withdrawn" or "Held" in record["Failure"]):
            self.deploy(stack)
        elif is_accepted:
            self.check_all()

    def roll_back(self) -> None:
        stack = self.staging if self.staging and self.staging.is_running and self.c.chance(25) else self.production
        record = self.cluster.get(f"/stacks/{stack.name}")
        offered = [r["Number"] for r in record["Revisions"]
                   if r["Number"] in stack.revisions and r["Number"] != record["Revision"]]
        if record.get("PreviousRevision") in offered and self.c.chance(60):
            to, option = record["PreviousRevision"], ""
        elif offered:
            to = self.c.choice(offered)
            option = f"--to {to} "
        else:
            return
        # A revision has the mounts that the decisions of its time gave it.
        self.submit(stack, stack.revisions[to], f"swarm rollback {WAIT} {option}{stack.name}",
                    stack.has_continued and stack.mounts[to] != stack.present_mounts)

    def deploy_stale_commit(self) -> None:
        """An old commit, or a fix on a branch that began there."""
        if len(self.commits) < 2:
            return
        back = self.c.randint(1, min(5, len(self.commits) - 1))
        back -= any(s.image == BROKEN for s in self.commits[-1 - back].services)  # the next one is its correction
        project = self.commits[-1 - back]
        self.say(f"  checkout of commit {len(self.commits) - 1 - back}: {project}")
        git(self.folder, "checkout", "-q", "--detach", f"main~{back}")
        if self.c.chance(50):
            project = edits.release(project, self.c)
            self.write_files(self.folder, project, self.production.name, "a fix")
        self.submit(self.production, project, self.deploy_command(self.production, with_name=True))
        git(self.folder, "checkout", "-q", "main")

    def remove(self, stack: Stack, with_volumes: bool = False) -> None:
        options = "--volumes --force " * (with_volumes and self.cluster.has_real_nodes)
        self.run_or_fail(f"swarm stack rm --detach=false {options}{stack.name}", "swarm stack rm fails")
        stack.is_running, stack.revisions = False, {}
        self.cluster.wait(self.c.choice([0, REPORT_SECONDS]))
        self.check_all()

    def deploy_another_project(self) -> None:
        """It has the same services and volumes by chance, but no fixed names and no commit in common."""
        other = Stack("other", self.c.name(self.prefix + "other"))
        project, folder = self.head, self.folder.parent / other.name
        for source in project.sources():
            if source.kind in (Kind.FIXED_VOLUME, Kind.FOLDER):
                project = project.with_source(source, replace(source, kind=Kind.VOLUME))
        folder.mkdir()
        git(folder, "init", "-q", "--template=", "-b", "main")
        self.write_files(folder, project, other.name, "another project")
        self.run_or_fail(f"swarm deploy {WAIT}", "another project is refused", folder)
        promises.check_rows(other, project, self.containers(other, project), self.stacks())
        self.remove(other, with_volumes=True)

    def remove_and_redeploy(self) -> None:
        stack = self.staging if self.staging and self.staging.is_running and self.c.chance(25) else self.production
        self.remove(stack)
        if self.c.chance(30):
            self.deploy_another_project()
        if self.c.chance(40):
            self.make_edit()
        if stack is self.production:
            self.deploy(stack)
        else:
            self.deploy_staging()
        self.has_removed_data |= not stack.is_running and bool(stack.data)

    def rename_project(self) -> None:
        self.remove(self.production)
        self.has_removed_data |= bool(self.production.data)
        self.production.name = self.c.name(self.prefix + "shop")
        self.commit(f"the name {self.production.name}", self.head)
        self.deploy(self.production)

    def deploy_staging(self) -> None:
        if self.staging is None:
            label = self.c.name("staging")
            self.staging = Stack(label, self.prefix + label, suffix="-" + label)
        # A name without $SUFFIX that production has not used yet would become that of staging.
        if any(s.is_common and s.name not in self.production.mounted for s in self.head.sources()):
            self.commit("separate_staging", edits.separate_staging(self.head))
        self.deploy(self.staging)

    def remove_staging(self) -> None:
        if self.staging is not None and self.staging.is_running:
            self.remove(self.staging, with_volumes=True)
            self.has_removed_data |= bool(self.staging.data)  # folders of the host stay
            self.retired.append(self.staging)
            self.staging = None

    def leave(self) -> None:
        """Removes the stacks and all volumes, so that the next history can use the cluster."""
        for stack in self.stacks():
            self.cluster.shell(f"swarm stack rm --detach=false {stack.name}", self.folder)
        self.cluster.shell("swarm volume ls --all-nodes -q | xargs -r swarm volume rm --force", self.folder)


def run_history(cluster: Cluster, folder: pathlib.Path, seed: int, steps: Collection[int],
                say: Callable[[str], None]) -> None:
    """Raises Broken. Each history gets a new directory in folder, and names of its own in the cluster."""
    own = folder / f"h{next(HISTORIES) if cluster.has_real_nodes else 1}"
    own.mkdir()
    user = User(cluster, own, seed, say)
    try:
        user.live(steps)
    finally:
        if cluster.has_real_nodes:
            user.leave()
