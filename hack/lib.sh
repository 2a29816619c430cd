# SPDX-License-Identifier: Apache-2.0
# Paths and helper functions for the scripts in hack/.
# shellcheck shell=bash
set -euo pipefail
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
JOBS=$(nproc)
export PYTHONDONTWRITEBYTECODE=1
# Share the compiler cache between clones.
export CCACHE_BASEDIR=$ROOT CCACHE_NOHASHDIR=1
# Use the system Python, which sees the packages that hack/deps installs.
# shellcheck disable=SC2034
PYTHON=/usr/bin/python3
# shellcheck disable=SC2034
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/metallb-c

die() {
    echo "hack/${0##*/}: $*" >&2
    exit 1
}

# Call this after reporting that a test cannot run, so that a gate cannot pass without its tests.
fail_in_ci() {
    [ -z "${CI:-}" ] || die "every test must run in CI"
}

# Prints the script's header comment and exits with status 2.
usage_error() {
    sed -n '1,2d; /^#/!q; s/^# \{0,1\}//p' "$ROOT/hack/${0##*/}" >&2
    exit 2
}

# show_progress WHAT: consumes its input, and prints WHAT and the latest line to standard error every 15 seconds.
show_progress() {
    local start=$SECONDS due=$((SECONDS + 15)) line latest=''
    # The status of read is above 128 after a timeout.
    while read -r -t 1 line || [ $? -gt 128 ]; do
        latest=${line:-$latest}
        if [ "$SECONDS" -ge "$due" ]; then
            printf '   %s, %d s%.70s\n' "$1" $((SECONDS - start)) "${latest:+: $latest}" >&2
            due=$((SECONDS + 15))
        fi
    done
}

# quietly WHAT COMMAND...: shows the command's progress, and the end of its output if it fails.
quietly() {
    local log status=0
    log=$(mktemp)
    "${@:2}" 2>&1 </dev/null | tee "$log" | show_progress "$1" || status=$?
    [ "$status" -eq 0 ] || tail -n 60 "$log" >&2
    rm "$log"
    return "$status"
}

# build PRESET [TARGET...]: configures and builds. Warnings are errors only in CI, because other compilers and libraries have others.
build() {
    local preset=$1
    shift
    quietly configuring cmake -S "$ROOT" --preset "$preset" -DMETALLB_WERROR="${CI:+ON}" &&
        quietly compiling cmake --build "$ROOT/build/$preset" -j "$JOBS" ${1:+--target "$@"}
}

# debian_mirror LABEL DEFAULT: prints the URI from which this machine's apt gets the archive LABEL, or else DEFAULT.
debian_mirror() {
    local uri
    # shellcheck disable=SC2016 # apt expands the format.
    uri=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' "Label: $1" | sed -n 1p)
    echo "${uri:-$2}"
}

# private_apt DIRECTORY SUITE ARG...: runs apt-get in DIRECTORY, on one Debian release and with its own package lists.
# It needs no root and leaves the system's apt state unchanged. apt verifies downloads against Debian's signed index.
private_apt() (
    cd "$1" || exit
    if [ ! -e apt.conf ]; then
        mkdir -p lists/partial archives/partial
        : >status
        archive="[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror Debian http://deb.debian.org/debian) $2 main"
        printf '%s\n' "deb $archive" "deb-src $archive" >sources.list
        cat >apt.conf <<EOF
Dir::Etc { sourcelist "$PWD/sources.list"; sourceparts "/dev/null"; preferences "/dev/null"; preferencesparts "/dev/null"; };
Dir::State { lists "$PWD/lists"; status "$PWD/status"; };
Dir::Cache "$PWD";
APT { Sandbox::User "root"; Default-Release ""; Install-Recommends "false"; };
Acquire { Languages "none"; Retries "3"; };
#clear APT::Architectures;
#clear APT::Update;
EOF
    fi
    apt-get -qq -c apt.conf "${@:3}"
)

# debian_program PACKAGE PROGRAM: prints the path of PROGRAM from a package of Debian 13, which it unpacks in the cache
# instead of installing it. For Go programs, which also run on Debian 12.
debian_program() (
    local path=$CACHE/debian-programs/$2 unpacked
    if [ ! -x "$path" ]; then
        command -v apt-get >/dev/null && mkdir -p "${path%/*}" && unpacked=$(mktemp -d "$path.XXXXXX") || exit
        trap 'rm -rf "$unpacked"' EXIT
        echo "Unpacking $2 from Debian 13's package in ${path%/*}" >&2
        quietly "reading Debian's package list" private_apt "$unpacked" trixie update --error-on=any &&
            quietly "downloading $1" private_apt "$unpacked" trixie download "$1" &&
            dpkg-deb -x "$unpacked/$1"_*.deb "$unpacked/root" && mv "$unpacked/root/usr/bin/$2" "$path" || exit
    fi
    echo "$path"
)

heading() {
    printf '\n== %s (%s)\n' "$1" "$(date +%T)"
}
