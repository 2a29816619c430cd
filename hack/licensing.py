# SPDX-License-Identifier: Apache-2.0
"""For hack/release: what each binary links, the resulting licenses, the SBOM and the sources that must be shipped."""

import collections
import json
import pathlib
import re
import sys
import urllib.parse

import packing
from packing import ROOT, TITLE, run

OWN_LICENSE = "Apache-2.0"
# Apache-2.0 is compatible with version 3 of the GPL only.
COMBINED_WITH_GPL = "GPL-3.0-or-later"
# The compiler's support libraries come from hack/toolchain. Their exception imposes no conditions on the programs.
RUNTIME = "libgcc"
RUNTIME_LICENSE = "GPL-3.0-or-later WITH GCC-exception-3.1"

# name: the file name; artifact: "image" or "kubectl"; static, shared: the Debian packages linked in that way.
Binary = collections.namedtuple("Binary", "name artifact static shared license")


def is_copyleft(expression):
    return re.search("GPL|MPL", expression) is not None and " OR " not in expression


def static_packages(packages, program):
    """Returns the packages that are statically linked into `program`, according to its linker map."""
    names = set()
    for name in set(re.findall(r"^(/.*?\.a)\(", pathlib.Path(f"{program}.map").read_text(), re.M)):
        path = pathlib.Path(name).resolve()
        if path.is_relative_to(packages.root.resolve()):
            names.add("libcurl4t64" if path.name == "libcurl.a" else packages.owner_of(path))
        elif not path.name.startswith(RUNTIME):
            sys.exit(f"{program}: links {path}, which is not in the sysroot and would be missing from the SBOM")
    return names


def describe_binary(arch, packages, artifact, program):
    static = static_packages(packages, program)
    shared = {packages.owner_of(path) for path in packing.needed_libraries(packages.root, arch, [program])}
    linked = {packages.license(name) for name in static | shared}
    if any(is_copyleft(expression) and expression.startswith("GPL") for expression in linked):
        expression = COMBINED_WITH_GPL
    elif shared:
        expression = OWN_LICENSE
    else:
        expression = packing.conjunction({OWN_LICENSE, *filter(is_copyleft, linked)})
    return Binary(program.name, artifact, static, shared, expression)


def binaries(arch, packages):
    """Describes the programs of the image and the static kubectl-metallb, from their latest builds."""
    top = ROOT / "build/cross" / arch
    found = [describe_binary(arch, packages, "image", top / "shared" / name) for name in packing.IMAGE_PROGRAMS]
    return [*found, describe_binary(arch, packages, "kubectl", top / "static" / packing.IMAGE_PROGRAMS[-1])]


def license_table(programs):
    """Returns a Markdown table of the licenses of `programs`, a list of Binary."""
    places = {"image": "image", "kubectl": "plugin archive"}
    rows = dict.fromkeys(f"| `{one.name}` | {places[one.artifact]} | {one.license} |" for one in programs)
    return "\n".join(["| Binary | Shipped in | License |", "|---|---|---|", *rows])


def required_sources(root, programs):
    """Returns SOURCE=VERSION for each copyleft package, and for every library of a binary that is under the GPL."""
    names = {name for name in root.names.union(*(one.static for one in programs))
             if is_copyleft(root.packages.license(name))}
    for one in programs:
        if one.license == COMBINED_WITH_GPL:
            names |= one.static | one.shared
    return {f"{root.packages.source(name)}={root.packages.source_version(name)}" for name in names}


# ---- software bill of materials ----


class Sbom:
    """An SPDX 2.3 document."""

    def __init__(self, build):
        self.build, self.packages, self.relations = build, {}, {}

    def add(self, key, name, version, declared, **fields):
        """Adds a package and returns its ID."""
        identifier = "SPDXRef-" + re.sub(r"[^\w.]|_", "-", key)
        self.packages[identifier] = {
            "SPDXID": identifier, "name": name, "versionInfo": version, "downloadLocation": "NOASSERTION",
            "filesAnalyzed": False, "licenseConcluded": "NOASSERTION", "licenseDeclared": declared,
            "copyrightText": "NOASSERTION", **fields,
        }
        return identifier

    def relate(self, one, kind, other):
        self.relations[one, kind, other] = {"spdxElementId": one, "relationshipType": kind, "relatedSpdxElement": other}

    def add_own(self, key, name, purpose, **fields):
        if self.build.source:
            fields["downloadLocation"] = f"git+{self.build.source}@{self.build.commit}"
        return self.add(key, name, self.build.version, OWN_LICENSE, primaryPackagePurpose=purpose, **fields)

    def add_debian(self, arch, packages, name):
        """Adds a Debian package. Scanners select advisories by the operating system and the source package."""
        release = (packages.root / "etc/debian_version").read_text().strip()
        version, source = packages.field(name, "Version"), packages.source(name)
        purl = (f"pkg:deb/debian/{urllib.parse.quote(name)}@{urllib.parse.quote(version, safe='')}"
                f"?arch={arch}&distro=debian-{release}&upstream={source}")
        system = self.add("OperatingSystem-debian", "debian", release, "NOASSERTION", primaryPackagePurpose="OPERATING-SYSTEM")
        package = self.add(
            f"{arch}-{name}", name, version, packages.license(name), supplier="Organization: Debian",
            primaryPackagePurpose="LIBRARY", sourceInfo=f"built package from: {source} {packages.source_version(name)}",
            externalRefs=[{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": purl}])
        self.relate(system, "CONTAINS", package)
        return package

    def add_architecture(self, arch, root, programs):
        artifacts = {part: self.add_own(f"{TITLE}-{part}-{arch}", f"{TITLE}-{part}-{arch}", purpose)
                     for part, purpose in (("image", "CONTAINER"), ("kubectl", "ARCHIVE"))}
        runtime = self.add(f"{arch}-{RUNTIME}", RUNTIME, run(run("hack/toolchain", arch), "-dumpfullversion"),
                           RUNTIME_LICENSE, primaryPackagePurpose="LIBRARY")
        for artifact in artifacts.values():
            self.relate("SPDXRef-DOCUMENT", "DESCRIBES", artifact)
        for name in sorted(root.names):
            self.relate(artifacts["image"], "CONTAINS", self.add_debian(arch, root.packages, name))
        for one in programs:
            binary = self.add_own(f"{one.artifact}-{arch}-{one.name}", one.name, "APPLICATION", licenseConcluded=one.license)
            self.relate(artifacts[one.artifact], "CONTAINS", binary)
            self.relate(binary, "STATIC_LINK", runtime)
            for kind, names in ("STATIC_LINK", one.static), ("DYNAMIC_LINK", one.shared):
                for name in sorted(names):
                    self.relate(binary, kind, self.add_debian(arch, root.packages, name))

    def write(self, path):
        name = f"{TITLE}-{self.build.version}"
        path.write_text(json.dumps({
            "spdxVersion": "SPDX-2.3",
            "dataLicense": "CC0-1.0",
            "SPDXID": "SPDXRef-DOCUMENT",
            "name": name,
            "documentNamespace": f"https://spdx.org/spdxdocs/{name}-{self.build.commit}",
            "creationInfo": {"created": packing.rfc3339(self.build.epoch), "creators": ["Tool: hack-release"]},
            "packages": list(self.packages.values()),
            "relationships": list(self.relations.values()),
        }, indent=1) + "\n")
