# SPDX-License-Identifier: Apache-2.0
"""The edits that people make to a project's files. Each returns the project unchanged if it does not apply."""
import itertools
import random
from collections.abc import Callable, Sequence
from dataclasses import replace

from life.project import BROKEN, IMAGES, PATHS, TARGETS, Kind, Project, Service, Source

SERVICES_MAX = 4


class Choices(random.Random):
    """The random choices of one step. They do not depend on those of other steps, so a history can be shortened."""

    def __init__(self, seed: int, step: int, kinds: Sequence[Kind] = tuple(Kind)) -> None:
        super().__init__(f"{seed} {step}")
        self.step, self.kinds, self.letters = step, kinds, itertools.cycle("abcdefghijklmnopqrstuvwxyz")

    def chance(self, percent: int) -> bool:
        return self.randrange(100) < percent

    def name(self, prefix: str) -> str:
        """One that the project has never had."""
        return f"{prefix}{self.step}{next(self.letters)}"

    def source(self) -> Source:
        return Source(self.choice(self.kinds), self.name("v"), self.chance(70))

    def service(self) -> Service:
        name = self.name("s")
        new = Service(name, name, self.choice(["db:1", "db:1", "db:3"]), self.chance(25))
        for path, percent in zip(PATHS, (65, 25)):
            new = new.with_mount(path, self.source() if self.chance(percent) else None)
        return new

    def mount(self, p: Project) -> tuple[Service, str, Source] | None:
        mounts = [(s, *m) for s in p.services for m in s.mounts]
        return self.choice(mounts) if mounts else None


def first_project(c: Choices) -> Project:
    return Project(tuple(c.service() for _ in range(c.randint(1, 3))), has_password=c.chance(50))


def release(p: Project, c: Choices) -> Project:
    return p.with_service(replace(c.choice(p.services), release=c.step))


def add_service(p: Project, c: Choices) -> Project:
    return replace(p, services=(*p.services, c.service())) if len(p.services) < SERVICES_MAX else p


def remove_service(p: Project, c: Choices) -> Project:
    gone = c.choice(p.services)
    return replace(p, services=tuple(s for s in p.services if s != gone)) if len(p.services) > 1 else p


def rename_service(p: Project, c: Choices) -> Project:
    return p.with_service(replace(c.choice(p.services), name=c.name("s")))


def rename_network(p: Project, c: Choices) -> Project:
    return replace(p, network=c.name("n"))


def rename_source(p: Project, c: Choices) -> Project:
    """A volume or a folder gets another name in all services."""
    if not p.sources():
        return p
    old = c.choice(p.sources())
    return p.with_source(old, replace(old, name=c.name("v")))


def set_mount(p: Project, c: Choices) -> Project:
    """A new mount, which may replace one of another kind, or cover a VOLUME."""
    return p.with_service(c.choice(p.services).with_mount(c.choice(PATHS), c.source()))


def drop_mount(p: Project, c: Choices) -> Project:
    if (found := c.mount(p)) is None:
        return p
    return p.with_service(found[0].with_mount(found[1], None))


def move_mount(p: Project, c: Choices) -> Project:
    """To another target, or to another service."""
    if (found := c.mount(p)) is None:
        return p
    service, target, source = found
    service = service.with_mount(target, None)
    p = p.with_service(service)
    if c.chance(60):
        return p.with_service(service.with_mount(c.choice([t for t in TARGETS if t != target]), source))
    return p.with_service(c.choice(p.services).with_mount(target, source))


def share_mount(p: Project, c: Choices) -> Project:
    if not p.sources():
        return p
    return p.with_service(c.choice(p.services).with_mount(c.choice(PATHS), c.choice(p.sources())))


def change_image(p: Project, c: Choices) -> Project:
    service = c.choice(p.services)
    return p.with_service(replace(service, image=c.choice([i for i in IMAGES if i not in (service.image, BROKEN)])))


def change_build(p: Project, c: Choices) -> Project:
    service = c.choice(p.services)
    return p.with_service(replace(service, is_built=not service.is_built))


def scale(p: Project, c: Choices) -> Project:
    service = c.choice(p.services)
    return p.with_service(replace(service, replicas=c.choice([0, 2, 2]) if service.replicas == 1 else 1))


def add_broken_service(p: Project, c: Choices) -> Project:
    name = c.name("broken")
    return replace(p, services=(*p.services, Service(name, name, BROKEN)))


def separate_staging(p: Project) -> Project:
    """Adds $SUFFIX to the names that production and staging have in common, which changes nothing for production."""
    for source in p.sources():
        if source.is_common:
            p = p.with_source(source, replace(source, has_suffix=True))
    return p


EDITS: dict[Callable[[Project, Choices], Project], int] = {  # with their weights
    release: 2, add_service: 2, remove_service: 2, rename_service: 4, rename_network: 1, rename_source: 4, set_mount: 3,
    drop_mount: 3, move_mount: 3, share_mount: 2, change_image: 4, change_build: 1, scale: 2}
