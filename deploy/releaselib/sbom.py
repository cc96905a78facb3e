# SPDX-License-Identifier: Apache-2.0
"""The software bill of materials of one architecture. Source: https://cyclonedx.org/docs/1.5/json/"""
import datetime
import json
import platform
import uuid
from urllib.parse import quote

from . import files
from .deb import Deb
from .libraries import Library


def _reference(library: Library) -> str:
    return f"{library['name']}:{library['linkage']}"


def _application(name: str, version: str) -> dict[str, object]:
    return {"type": "application", "bom-ref": name, "name": name, "version": version,
            "licenses": [{"expression": "Apache-2.0"}]}


def _library(library: Library) -> dict[str, object]:
    component: dict[str, object] = {
        "type": "library", "bom-ref": _reference(library), "name": library["name"],
        "licenses": [{"expression": library["license"]}],
        "properties": [{"name": "swarm:linkage", "value": library["linkage"]}]}
    # A shared library has the version that the user's system provides.
    if library["linkage"] == "static":
        system = platform.freedesktop_os_release()
        component["version"] = library["version"]
        name = f"{library['source']}@{quote(library['version'], safe=':')}"
        component["purl"] = (f"pkg:deb/{system['ID']}/{name}?arch=source&distro={system['VERSION_CODENAME']}"
                             if library["package"] else f"pkg:generic/{name}")
    return component


def document(deb: Deb, linked: list[Library]) -> str:
    """Returns the JSON text, which lists the programs and the libraries that each is linked with."""
    programs = sorted({program for library in linked for program in library["programs"]})
    product = f"swarm-{deb.arch}"
    return json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_URL, f"sha256:{files.sha256(deb.path)}").urn,
        "metadata": {"timestamp": datetime.datetime.fromtimestamp(deb.epoch, datetime.timezone.utc).isoformat(),
                     "component": _application(product, deb.version)},
        "components": [*(_application(program, deb.version) for program in programs), *map(_library, linked)],
        "dependencies": [
            {"ref": product, "dependsOn": programs},
            *({"ref": program, "dependsOn": [_reference(row) for row in linked if program in row["programs"]]}
              for program in programs)],
    }, indent=2) + "\n"
