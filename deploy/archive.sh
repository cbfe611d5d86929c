#!/usr/bin/env bash
# Packs what a server needs into one archive: the node, the command line and the systemd unit. A server needs the
# ASP.NET Core 11 runtime, and neither the SDK nor this repository.
#   deploy/archive.sh [--no-build | --runtime linux-x64] [FILE]     default: orleanskv.tar.gz in the current folder
# Without --runtime, it is for the platform of this machine.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
usage() {
  echo "usage: deploy/archive.sh [--no-build | --runtime linux-x64 | --runtime linux-arm64] [FILE]" >&2
  exit 1
}
no_build= runtime=
case ${1:-} in
  --no-build) no_build=yes; shift ;;
  --runtime) [[ ${2:-} == linux-* ]] || usage; runtime=$2; shift 2 ;;
esac
[[ $# -le 1 && ${1:-} != -* ]] || usage
file=${1:-orleanskv.tar.gz}
if [[ ! $runtime && $(uname -s) != Linux ]]; then
  echo "warning: this archive will not run on Linux: name the servers' platform, as in --runtime linux-x64" >&2
fi
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
source "$root/src/build.env"

# is_published FOLDER: whether the build there has been precompiled.
is_published() {
  local assembly
  for assembly in "$1"/OrleansKv.*.dll "$1/kv.dll"; do
    [[ -d $1/publish && ! $assembly -nt $1/publish/${assembly##*/} ]] || return 1
  done
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
folder=$work/orleanskv
mkdir "$folder"
cp "$root/LICENSE" "$root/THIRD-PARTY-NOTICES.txt" "$root/deploy/systemd/orleanskv.service" "$folder"
install -m 755 "$root/deploy/systemd/kv" "$folder/kv"
for program in Silo:node Clients/Cli:cli; do
  project=$root/src/${program%:*} target=$folder/${program#*:}
  if [[ $runtime ]]; then
    # Built in a folder of its own: the programs in bin/ are for this machine.
    dotnet publish "$project" -c Release -r "$runtime" --artifacts-path "$root/obj/tool/build" -o "$target" -v quiet
  else
    built=$project/bin/Release/net11.0
    if [[ ! $no_build ]] || ! is_published "$built"; then
      dotnet publish "$project" -c Release ${no_build:+--no-build} -v quiet
    fi
    cp -R "$built/publish" "$target"
  fi
done
# The files belong to root, whoever packs them. The tar of macOS has other options for that.
owner=(--owner=0 --group=0)
if [[ $(tar --version) == *bsdtar* ]]; then owner=(--uid 0 --gid 0); fi
COPYFILE_DISABLE=1 tar "${owner[@]}" -C "$work" -cf - orleanskv | gzip -1 >"$file"
echo "$file: $(du -h "$file" | cut -f1), for ${runtime:-$(uname -sm)}"
