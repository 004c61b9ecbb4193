# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# What the scripts of this folder share. Source it; it sets `root`, the top of the source tree.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
program=$(basename "$0")
export LC_ALL=C
# What only root finds there is wanted by scripts that run as root without its PATH.
export PATH=$PATH:/usr/sbin:/sbin
# Labs never use the key file of a torc that is installed on this machine.
export TORC_KEYS=${TORC_KEYS-}

say() { printf '%s: %s\n' "$program" "$*"; }
complain() { printf '%s: %s\n' "$program" "$*" >&2; }

# One line that names what is wrong and what would be right.
die() {
    complain "$*"
    exit 1
}

# The same for a mistake in the arguments.
die_usage() {
    complain "$* (see tools/$program --help)"
    exit 2
}

# is_number TEXT LEAST MOST
is_number() {
    [[ $1 =~ ^(0|[1-9][0-9]{0,8})$ ]] && (($1 >= $2 && $1 <= $3))
}

# configure_build FOLDER MESON-OPTION...: makes the build folder or sets its options.
configure_build() {
    local folder=$1
    shift
    if [ -f "$folder/build.ninja" ] && meson configure "$folder" "$@" >/dev/null 2>&1; then
        return 0
    fi
    rm -rf "$folder"
    meson setup "$folder" "$root" "$@" >"$folder.setup.log" 2>&1 || {
        tail -n 20 "$folder.setup.log" >&2
        complain "meson could not set up $folder (all of it: $folder.setup.log)"
        return 1
    }
    mv "$folder.setup.log" "$folder/setup.log"
}

# copy_sources FOLDER: the files that git knows or would add; in a tarball, all but build folders.
copy_sources() (
    set -o pipefail
    if [ -e "$root/.git" ]; then
        git -C "$root" ls-files -z --cached --others --exclude-standard |
            tar -C "$root" -c --null --ignore-failed-read -T - 2>/dev/null
    else
        tar -C "$root" -c --exclude=./build --exclude='./build-*' --exclude=__pycache__ .
    fi | tar -x -C "$1"
)

# bootstrap_debian RELEASE FOLDER: a bare Debian, from the mirror of this machine.
bootstrap_debian() {
    local mirror own
    own=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # apt replaces them
    mirror=$(apt-get indextargets --format '$(REPO_URI) $(CODENAME)' | sed -n "s/ $own\$//p" | head -n 1)
    debootstrap --variant=minbase "$1" "$2" "$mirror" && cp /etc/resolv.conf /etc/hosts "$2/etc/"
}

# run_in_system FOLDER COMMAND: runs it in that Debian, in a new copy of the sources without git's history.
run_in_system() {
    rm -rf "$1/torc" && mkdir "$1/torc" && copy_sources "$1/torc" || return 1
    # The mounts end with their namespace. Labs make namespaces, which a plain chroot does not allow.
    # shellcheck disable=SC2016 # the inner shell expands them
    unshare --mount sh -ec '
        mount --bind "$1" "$1"
        cd "$1"
        for folder in proc sys dev; do mount --rbind /$folder $folder; done
        pivot_root . mnt
        umount --lazy /mnt
        cd /torc
        exec env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -c "$2"' sh "$1" "$2"
}
