# SPDX-License-Identifier: Apache-2.0
"""The oracle. It knows the files, the output of the commands and the rows in the containers."""
import itertools
import re
from dataclasses import dataclass, field

from life.cluster import Container
from life.project import IMAGES, PATHS, TARGETS, Kind, Project, Service, Source, covers
from life.refusals import Refusal, names


class Broken(AssertionError):
    """The product has broken a promise. kind is equal for failures that have the same symptom."""

    def __init__(self, kind: str, text: str) -> None:
        super().__init__(f"{kind}: {text}")
        self.kind = kind


@dataclass(frozen=True)
class Key:
    """One database."""
    service: str  # Service.id
    replica: int  # from 0
    path: str


@dataclass(frozen=True)
class Layout:
    """A service as part of a stack."""
    service: Service
    stack: str
    suffix: str

    def places(self) -> dict[str, str]:
        """By target, a name for each mount of the file. Equal names mean the same volume or folder."""
        result = {}
        for target, source in self.service.mounts:
            if source.kind is Kind.NO_SOURCE:
                result[target] = self.own_place(target)
            elif source.kind in (Kind.VOLUME, Kind.RELATIVE):
                result[target] = f"{self.stack} {source.name}"
            else:
                result[target] = source.name + self.suffix * source.has_suffix
        return result

    def own_place(self, target: str) -> str:
        return f"{self.stack} {self.service.name} {target}"

    def all_places(self) -> dict[str, str]:
        """With the VOLUMEs of the image."""
        return {**{target: self.own_place(target) for target in IMAGES[self.service.image]}, **self.places()}

    def place_at(self, mount_point: str) -> str:
        return self.places().get(mount_point, self.own_place(mount_point))

    def above(self, path: str) -> dict[str, str]:
        return {target: place for target, place in self.all_places().items() if covers(target, path)}


@dataclass
class Database:
    """What the user last saw at a path. The first row identifies the data."""
    layout: Layout
    mount_point: str | None  # None: the path is in the container's own file system, so nothing is written there
    rows: list[str]
    password: str
    source: str  # the volume or folder at the mount point, as the commands name it
    may_start_empty: bool = False  # the user has pasted a command that says so
    continues_at: dict[str, str] | None = None  # likewise, with these places above the path
    may_get_new_password: bool = False
    is_emptied: bool = False       # such a command has not waited for a deploy
    was_absent: bool = False       # it was removed or scaled away since


@dataclass
class Stack:
    """Production, or one staging stack. It stays the same when it is removed, and deployed under another name."""
    label: str  # each of its rows begins with that
    name: str
    suffix: str = ""
    project: Project | None = None  # what it runs, or ran before its removal
    deployed_as: str = ""           # the name that it had then
    is_running: bool = False
    has_decisions: bool = False     # the user has obeyed a refusal since the last deploy
    has_given_up: bool = False      # the user has ever reverted an edit for which a decision was already stored
    has_continued: bool = False     # the user has ever pasted a "stack claim"
    has_kept_bind: bool = False     # a deploy has ever said that a service keeps a bind mount
    is_rolled_back: bool = False    # by the last command, to a revision whose mounts a decision has chosen
    differs: bool = False           # it may have other mounts than its files mean; see note_command()
    revisions: dict[int, Project] = field(default_factory=dict)
    mounts: dict[int, set[tuple[str, str, str]]] = field(default_factory=dict)  # of each, as "inspect" showed them
    present_mounts: set[tuple[str, str, str]] = field(default_factory=set)
    databases: dict[Key, Database] = field(default_factory=dict)
    left: dict[Key, set[str]] = field(default_factory=dict)  # the data that each has had before
    forgotten: dict[Key, set[str]] = field(default_factory=dict)  # that part of it which forget_left() has found
    named: set[str] = field(default_factory=set)             # the services that a "stack claim" has named
    data: set[str] = field(default_factory=set)              # all that it has written
    written: set[str] = field(default_factory=set)           # the places that have had rows
    sources: set[str] = field(default_factory=set)           # the same, as the commands name them
    mounted: set[str] = field(default_factory=set)           # the places that it has ever had

    def layouts(self, project: Project, name: str | None = None) -> dict[str, Layout]:
        return {s.id: Layout(s, name or self.name, self.suffix) for s in project.services}

    def places(self, project: Project) -> set[str]:
        return {place for layout in self.layouts(project).values() for place in layout.all_places().values()}


# ---- promise 1: after exit 0, each service has the rows that it had, unless a command said otherwise ----

def look(layout: Layout, container: Container, path: str) -> Database:
    mount_point = max((m for m in container.mount_points() if m != "/" and covers(m, path)), key=len, default=None)
    declared = max(layout.above(path), key=len, default=None)
    if declared is not None and (mount_point is None or len(mount_point) < len(declared)):
        raise Broken("mount missing", f"{layout.service.name} has no mount at {declared}")
    if mount_point is None:
        return Database(layout, None, [], container.password(), "")
    own = f"{layout.stack}_{layout.service.name}.{mount_point[1:].replace('/', '--')}." + "{{.Task.Slot}}"
    return Database(layout, mount_point, container.rows(path), container.password(),
                    container.sources.get(mount_point) or own)


def note_decision(stack: Stack, project: Project, refusal: Refusal, continues: bool, output: str) -> None:
    """The user has pasted a command of this refusal of project, which has printed output."""
    ids = {s.name: s.id for p in (project, stack.project) if p for s in p.services}
    statements = refusal.statements()

    def source_at(service: str, target: str) -> Source | None:
        return next((dict(s.mounts).get(target) for s in project.services if s.name == service), None)

    def is_only_data(key: Key) -> bool:
        """Otherwise the refusal may offer the other data of a renamed service for this path."""
        return not any(db.rows and k.service == key.service and k.path != key.path for k, db in stack.databases.items())

    for key, db in stack.databases.items():
        if refusal.is_about_secrets:
            db.may_get_new_password |= not continues
        elif not statements and not continues:  # "volume use --empty" takes effect at once
            if any(names(output, name) for name, id in ids.items() if id == key.service) or (
                    db.source != "" and f"/{db.source} is the current copy" in output):
                db.may_start_empty = db.is_emptied = True
        for said in statements:
            gets_it = ids.get(said.service) == key.service and covers(said.path, key.path)
            # For a removed stack, one line stands for all services that have the new volume.
            gets_it |= bool(refusal.removed_stack) and source_at(said.service, said.path) in [
                source for s in project.services if s.id == key.service for t, source in s.mounts
                if covers(t, key.path) and source.kind is not Kind.NO_SOURCE]
            has_it = ids.get(said.owner) == key.service
            is_paired = has_it and (said.owner == said.service or (said.path == db.mount_point and is_only_data(key)))
            is_hidden = any(covers(said.path, t) and t != said.path and covers(t, key.path)
                            for s in project.services if s.id == key.service for t, _ in s.mounts)
            if continues and gets_it and is_hidden and said.owner == said.service:
                continue  # the path is in another mount, about which the refusal says nothing
            if continues and gets_it and (is_paired or (not said.owner and project == stack.project)):
                db.continues_at = stack.layouts(project)[key.service].above(key.path)
            elif gets_it or (has_it and said.owner != said.service and not (continues and db.continues_at is not None)):
                db.may_start_empty = True
    if refusal.removed_stack and not continues:  # its data is left as a whole, wherever it was mounted
        for db in stack.databases.values():
            db.may_start_empty |= db.source in (refusal.to_start_empty or "").split()
    stack.has_continued |= "stack claim" in ((refusal.to_continue if continues else refusal.to_start_empty) or "")
    if continues:
        stack.named |= set(re.findall(r"_([a-z0-9]+)[:.]", refusal.to_continue or ""))


def note_command(stack: Stack, command: str, output: str) -> None:
    """A deploy or a rollback was applied. A revision has the sources that the decisions of its time gave it, and
    a deploy says when a relative mount keeps an earlier bind mount. The same files may then mean other data."""
    stack.is_rolled_back = "swarm rollback" in command and stack.has_continued
    if "swarm rollback" in command:
        stack.differs = stack.has_continued or stack.has_kept_bind
    else:
        stack.differs = "keeps the bind mount" in output
        stack.has_kept_bind |= stack.differs


def has_rows(now: Database, before: Database) -> bool:
    return now.rows[:len(before.rows)] == before.rows


def is_of_another_service(stack: Stack, key: Key, now: Database) -> bool:
    """True if another service had mounted that data before this deploy."""
    assert now.mount_point is not None
    return any(k.service != key.service and not db.was_absent and
               (db.source == now.source or now.layout.place_at(now.mount_point) in db.layout.places().values())
               for k, db in stack.databases.items())


def forget_left(stack: Stack, seen: dict[Key, Database]) -> None:
    """Nothing connects a service that is renamed without any of its data with what it had left."""
    for id in {key.service for key in seen}:
        before = [db for key, db in stack.databases.items() if key.service == id]
        now = [db for key, db in seen.items() if key.service == id]
        if any(db.layout.service.name != now[0].layout.service.name for db in before) and not (
                {db.source for db in before if db.rows and not db.was_absent} & {db.source for db in now}):
            stack.forgotten |= {key: set(rows) for key, rows in stack.left.items() if key.service == id}


def has_several_renames(stack: Stack, project: Project) -> bool:
    """True if several services go or several come, so that nothing tells which replaces which."""
    before = {s.name for s in stack.project.services} if stack.project else set()
    now = {s.name for s in project.services}
    return len(before - now) > 1 or len(now - before) > 1


def may_differ(stack: Stack, project: Project, key: Key, before: Database, seen: dict[Key, Database]) -> bool:
    """True if one of the documented exceptions allows it to lack the rows that it had."""
    assert before.mount_point is not None
    now = seen[key]
    is_renamed = before.layout.service.name != now.layout.service.name
    must_continue = before.continues_at == now.layout.above(key.path)
    if before.may_start_empty:
        return True
    # A service that was removed comes back with other mounts, so it has not stayed.
    if before.was_absent:
        return (before.layout.above(key.path) != now.layout.above(key.path) or
                ((stack.has_continued or stack.has_kept_bind) and
                 (before.source, before.mount_point) != (now.source, now.mount_point)) or
                (now.mount_point is None and before.layout.own_place("") != now.layout.own_place("")))
    place = now.layout.place_at(now.mount_point) if now.mount_point else None
    is_switched = place is not None and not must_continue and (
        place != before.layout.place_at(before.mount_point) or (stack.is_rolled_back and now.source != before.source))
    if now.rows and now.rows[0] in stack.left.get(key, ()):
        if is_renamed and is_switched and has_several_renames(stack, project):
            return True
        if now.rows[0] not in stack.forgotten.get(key, ()):
            return False
        return is_of_another_service(stack, key, now) or (
            is_renamed and any(other.source == before.source for other in seen.values()))
    # The file switches it to other existing data.
    if is_switched and (place in stack.written or now.source in stack.sources or
                        (now.rows and now.rows[0] in stack.data)):
        return True
    # With a new name, it cannot be told from a service that replaces a removed one. That passes if it gets no empty
    # place for data, or if another service still mounts the data.
    if is_renamed and not must_continue:
        former = before.layout.place_at(before.mount_point)
        return now.mount_point is None or any(
            other.source == before.source or former in other.layout.places().values()
            for k, other in seen.items() if k.service != key.service) or any(
            source == before.source and name != f"{stack.name}_{now.layout.service.name}"
            for name, _, source in stack.present_mounts)
    return False


def is_switched_unseen(stack: Stack, key: Key, before: Database, layout: Layout) -> bool:
    """True if the file has switched a service without replicas to other existing data."""
    target = max(layout.above(key.path), key=len, default=None)
    if target is None or layout.above(key.path) == before.layout.above(key.path):
        return False
    name = f"{layout.stack}_{layout.service.name}"
    source = next((source for *at, source in stack.present_mounts if at == [name, target] and source), None)
    return source != before.source and (source in stack.sources or layout.place_at(target) in stack.written - {
        before.layout.place_at(before.mount_point or "")})


def describe_loss(stack: Stack, key: Key, before: Database, now: Database) -> Broken:
    old, new = before.layout, now.layout
    if now.rows:
        found = ("has lost rows" if now.rows[0] == before.rows[0] else
                 "returns to old data" if now.rows[0] in stack.left.get(key, ()) else "has other data")
    else:
        found = "starts empty"
    cause = ("the project was renamed" if old.stack != new.stack else
             "it was renamed" if old.service.name != new.service.name else
             "a mount was dropped or moved" if old.places().keys() - new.places().keys() else
             "a mount was changed" if old.places() != new.places() else
             "its image was changed" if old.service.image != new.service.image else "nothing was changed")
    return Broken(f"a service {found} after {cause}",
                  f"replica {key.replica + 1} of {new.stack}_{new.service.name} had {before.rows} in {key.path} as "
                  f"{old.service}, and has {now.rows} as {new.service}")


def check_rows(stack: Stack, project: Project, containers: dict[str, list[Container]], others: list[Stack]) -> None:
    """Checks the containers of project, which are by Service.id, and remembers what they have."""
    layouts = stack.layouts(project)
    seen = {Key(id, i, path): look(layouts[id], container, path)
            for id, replicas in containers.items() for i, container in enumerate(replicas) for path in PATHS}
    for key, now in seen.items():
        check_owner(stack, now, others)
        before = stack.databases.get(key)
        if before is None or not before.rows:
            continue
        if not has_rows(now, before):
            if not may_differ(stack, project, key, before, seen):
                raise describe_loss(stack, key, before, now)
            stack.left.setdefault(key, set()).add(before.rows[0])
        elif now.password != before.password and not (before.may_get_new_password or before.may_start_empty or
                                                      before.was_absent):
            raise Broken("data continues with another generated password",
                         f"{stack.name}_{now.layout.service.name} has {now.rows} in {key.path}")
    forget_left(stack, seen)
    for key, before in stack.databases.items():
        layout = layouts.get(key.service)
        # A service that is scaled to 0 stays, unless it is renamed meanwhile.
        if key not in seen and (layout is None or key.replica > 0 or layout.service.name != before.layout.service.name):
            before.was_absent = True
            before.may_start_empty |= stack.has_decisions
        elif key not in seen and layout is not None and before.mount_point is not None:
            before.may_start_empty |= is_switched_unseen(stack, key, before, layout)
    for key, now in seen.items():
        if now.rows and now.mount_point is not None:
            stack.left.get(key, set()).discard(now.rows[0])
            stack.forgotten.get(key, set()).discard(now.rows[0])
            stack.written.add(now.layout.place_at(now.mount_point))
            stack.sources.add(now.source)
    stack.databases.update(seen)
    stack.mounted |= stack.places(project)


# ---- promise 2: no stack writes to another's data ----

def check_owner(stack: Stack, now: Database, others: list[Stack]) -> None:
    for other, row in itertools.product(others, now.rows):
        if row.split()[0] == other.label:
            raise Broken("a stack has another's data",
                         f"{stack.name}_{now.layout.service.name} has the rows {now.rows} at {now.mount_point}")


# ---- promise 3: an edit that touches no data is never refused ----

def sharers(layouts: dict[str, Layout]) -> set[tuple[str, str]]:
    """The pairs of services that have a mount in common. A service is paired with itself if its replicas have one."""
    def sources(id: str) -> set[Source]:
        return {source for _, source in layouts[id].service.mounts if source.kind is not Kind.NO_SOURCE}

    return {(a, b) for a, b in itertools.product(layouts, repeat=2)
            if sources(a) & sources(b) and (a != b or layouts[a].service.replicas > 1)}


def changes_database(key: Key, before: Database, old: Layout, new: Layout) -> bool:
    """True if the path has another mount now. An image that no longer declares a VOLUME changes nothing."""
    def declared(layout: Layout) -> dict[str, str]:
        return {target: place for target, place in layout.places().items() if covers(target, key.path)}

    added = set(IMAGES[new.service.image]) - set(IMAGES[old.service.image]) - {before.mount_point, *new.places()}
    return (declared(old) != declared(new) or any(covers(target, key.path) for target in added) or
            (before.mount_point is not None and old.place_at(before.mount_point) != new.place_at(before.mount_point)))


def touches_data(stack: Stack, project: Project, others: list[Stack], has_removed_data: bool) -> bool:
    """True if a deploy of project may be refused. has_removed_data: a removed stack of the project has left data."""
    if stack.has_decisions or stack.differs:
        return True
    if any(stack.places(project) & other.mounted for other in others):
        return True
    if stack.project is None or stack.deployed_as != stack.name:
        return has_removed_data
    if has_removed_data and not stack.is_running and not stack.data:  # nothing of it is left, so it is a new stack
        return True
    old, new = stack.layouts(stack.project), stack.layouts(project)
    # Only a task shows the VOLUMEs that a removed service has had, so those of one without replicas may be new.
    if not stack.is_running and any(s.replicas == 0 and IMAGES[s.image] for s in stack.project.services):
        return True
    # A decision for an edit that was reverted applies when the services or their mounts are next created.
    if stack.has_given_up and (not stack.is_running or {(s.name, s.mounts) for s in stack.project.services} !=
                               {(s.name, s.mounts) for s in project.services}):
        return True
    # A decision for one service stays with its name, so the same file can mean other data after a rename.
    if any(old[id].service.name != new[id].service.name and stack.named & {old[id].service.name, new[id].service.name}
           for id in old.keys() & new.keys()):
        return True
    for key, before in stack.databases.items():
        if (before.rows or stack.left.get(key)) and key.service in old and key.service in new:
            if changes_database(key, before, old[key.service], new[key.service]):
                return True

    def mounts(layouts: dict[str, Layout]) -> set[tuple[str, str, str]]:
        return {(id, *mount) for id, layout in layouts.items() for mount in layout.all_places().items()}

    gained, lost = mounts(new) - mounts(old), mounts(old) - mounts(new)
    # A service that returns gets the volumes without a name that it had written, whatever its image declares.
    returned = {(id, target, new[id].own_place(target)) for id in new for target in TARGETS
                if (id not in old or old[id].service.name != new[id].service.name) and
                new[id].own_place(target) in stack.written}
    gained |= returned
    if any(place in stack.written and target in new[id].places() for id, target, place in gained):
        return True
    # A mount or a VOLUME comes or goes at, above or inside a mount with rows, even if those are at another path.
    has_data = [(name, target) for name, target, source in stack.present_mounts if source in stack.sources]
    if any(name == f"{old[id].stack}_{old[id].service.name}" and (covers(target, at) or covers(at, target))
           for id, target, _ in gained | lost if id in old and id in new for name, at in has_data
           if target != at or old[id].places().get(at) != new[id].places().get(at)):
        return True
    if returned and stack.has_continued:  # another service may have them now
        return True
    if any(place in stack.written and id in new and target in old[id].places() for id, target, place in lost):
        return True
    # Services that begin to share a mount may have their data on different nodes.
    if stack.data and sharers(new) - sharers(old):
        return True
    # A service is removed with its data, or renamed, while another gets a place for data.
    removes_data = any(place in stack.written and place not in stack.places(project) for _, _, place in lost) or any(
        before.rows and key.service in old and key.service not in new for key, before in stack.databases.items())
    return removes_data and (bool(gained) or any(old[id].service.name != new[id].service.name and new[id].all_places()
                                                 for id in old.keys() & new.keys()))
