# SPDX-License-Identifier: Apache-2.0
"""Reads the refusals in the output of a command."""
import re
from dataclasses import dataclass

REMEDY = r"\n +To (continue|start empty|share|use the same)"


@dataclass(frozen=True)
class Statement:
    """The service would start empty at the path, while the data is that of the owner. Each may be missing."""
    service: str
    path: str
    owner: str


@dataclass(frozen=True)
class Refusal:
    text: str
    to_continue: str | None  # the shell command; None if that remedy needs an edit of the file
    to_start_empty: str | None

    @property
    def reason(self) -> str:
        return self.text.splitlines()[0]

    @property
    def removed_stack(self) -> str:
        """The one whose data it offers, or an empty string."""
        found = re.search(r"the removed stack (\w+)", self.reason)
        return found[1] if found else ""

    @property
    def is_about_secrets(self) -> bool:
        return "with the new secret" in self.reason

    def statements(self) -> list[Statement]:
        """Those about a place or about data. It has none if it is of another kind, as for data on two nodes."""
        result = []
        for line in self.text.partition("\n  To ")[0].splitlines():
            place = re.search(r"service \S+_(\w+) would .*?at (/[\w/]+)", line)
            owner = re.search(r"the data of (?:the removed )?service \S+_(\w+)", line)
            service = place[1] if place else ""
            if place or owner:
                result.append(Statement(service, place[2] if place else "",
                                        owner[1] if owner else service * ("while its data" in line)))
        return result


def names(text: str, service: str) -> bool:
    """True if text has the service, which is given without the name of its stack."""
    return re.search(rf"_{service}\b", text) is not None


def command(text: str, remedy: str) -> str | None:
    found = re.search(rf"^ +To {remedy}.*(?<!and )run: (.*)", text, re.M)
    return found[1] if found else None


def read(output: str) -> list[Refusal]:
    """A refusal is a line with the reason, and indented lines with the remedies."""
    return [Refusal(text, command(text, "continue"), command(text, "(?:start empty|use the data with new secrets)"))
            for text in re.findall(r"^\S.*(?:\n +.*)+", output, re.M) if re.search(REMEDY, text)]
