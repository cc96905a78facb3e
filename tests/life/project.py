# SPDX-License-Identifier: Apache-2.0
"""One version of a project's files, as an immutable value."""
import enum
import json
from dataclasses import dataclass, replace
from typing import Any

PATHS = ("/srv/data", "/files")  # where every service keeps rows, if a mount or a VOLUME is at or above the path
TARGETS = ("/srv/data", "/files", "/srv")
BROKEN = "always-crashes:1"  # the simulator knows what that name means
# With their VOLUMEs.
IMAGES = {"db:1": ("/srv/data",), "db:2": ("/srv/data",), "db:3": (), "db:4": ("/srv",), BROKEN: ()}


def covers(target: str, path: str) -> bool:
    return path == target or path.startswith(target + "/")


class Kind(enum.Enum):
    VOLUME = enum.auto()
    FIXED_VOLUME = enum.auto()  # it has the key "name"
    RELATIVE = enum.auto()
    FOLDER = enum.auto()        # an absolute path on the node
    NO_SOURCE = enum.auto()


@dataclass(frozen=True)
class Source:
    kind: Kind
    name: str
    has_suffix: bool = True  # a fixed volume or a folder ends with $SUFFIX, which is empty in production

    @property
    def is_common(self) -> bool:
        """True if it is the same in production and staging."""
        return self.kind in (Kind.FIXED_VOLUME, Kind.FOLDER) and not self.has_suffix

    def __str__(self) -> str:
        prefix = {Kind.FIXED_VOLUME: "name=", Kind.RELATIVE: "./", Kind.FOLDER: "/"}.get(self.kind, "")
        suffix = "$SUFFIX" if self.kind in (Kind.FIXED_VOLUME, Kind.FOLDER) and self.has_suffix else ""
        return "" if self.kind is Kind.NO_SOURCE else prefix + self.name + suffix


@dataclass(frozen=True)
class Service:
    id: str  # what the user takes for the same service after a rename. The files do not have it
    name: str
    image: str
    is_built: bool = False  # from that image
    mounts: tuple[tuple[str, Source], ...] = ()  # by target, sorted
    replicas: int = 1
    release: int = 0

    def with_mount(self, target: str, source: Source | None) -> "Service":
        mounts = {**dict(self.mounts), target: source}
        return replace(self, mounts=tuple((t, s) for t, s in sorted(mounts.items()) if s is not None))

    def __str__(self) -> str:
        return " ".join([f"{self.name}({'FROM ' * self.is_built}{self.image}", *(f"{s}:{t}" for t, s in self.mounts),
                         *[f"x{self.replicas}"] * (self.replicas != 1)]) + ")"


@dataclass(frozen=True)
class Project:
    services: tuple[Service, ...]
    network: str = "back"
    has_password: bool = False  # a generated secret of all services

    def service(self, id: str) -> Service | None:
        return next((s for s in self.services if s.id == id), None)

    def with_service(self, new: Service) -> "Project":
        return replace(self, services=tuple(new if s.id == new.id else s for s in self.services))

    def with_source(self, old: Source, new: Source) -> "Project":
        return replace(self, services=tuple(
            replace(s, mounts=tuple((t, new if source == old else source) for t, source in s.mounts))
            for s in self.services))

    def sources(self) -> list[Source]:
        return list(dict.fromkeys(source for s in self.services for _, source in s.mounts
                                  if source.kind is not Kind.NO_SOURCE))

    def __str__(self) -> str:
        return " ".join(map(str, self.services))


def files(project: Project, name: str, prefix: str, folders: str, can_build: bool) -> dict[str, str]:
    """The files by their paths. Fixed volumes begin with prefix, and the folders of the host are in folders."""
    result: dict[str, str] = {}
    volumes: dict[str, dict[str, str]] = {}
    services: dict[str, dict[str, Any]] = {}

    def mount(target: str, source: Source) -> str:
        own = prefix + source.name + "${SUFFIX:-}" * source.has_suffix
        match source.kind:
            case Kind.NO_SOURCE:
                return target
            case Kind.RELATIVE:
                return f"./{source.name}:{target}"
            case Kind.FOLDER:
                return f"{folders}/{own}:{target}"
        volumes[source.name] = {"name": own} if source.kind is Kind.FIXED_VOLUME else {}
        return f"{source.name}:{target}"

    for s in project.services:
        services[s.name] = {
            "command": ["sleep", "100000"], "stop_grace_period": "0s", "environment": {"RELEASE": s.release},
            "volumes": [mount(*m) for m in s.mounts], "networks": [project.network],
            "secrets": ["password"] * project.has_password,
            "deploy": {"replicas": s.replicas, "update_config": {"monitor": "1ms"},
                       "rollback_config": {"monitor": "1ms"}}}
        if s.image == BROKEN:
            services[s.name] |= {"command": ["false"], "restart": "no",
                                 "deploy": {"update_config": {"monitor": "30s"}}}
        if s.is_built and can_build:
            services[s.name]["build"] = f"./images/{s.name}"
            result[f"images/{s.name}/Dockerfile"] = f"FROM {s.image}\nENV BUILD={s.release}\n"
        else:
            services[s.name]["image"] = s.image
    result["compose.yaml"] = json.dumps({
        "name": name, "services": services, "volumes": volumes, "networks": {project.network: {}},
        "secrets": {"password": {"driver": "generate"}} if project.has_password else {}}, indent=1)
    return result
