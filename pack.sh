#!/usr/bin/env bash
# Packs everything that is published: the client packages, and kv with the server as a .NET tool.
#   ./pack.sh [--clients | --built] [FOLDER] [VERSION]
# FOLDER: default obj/packages. VERSION: default the one in Directory.Build.props. NuGet caches a package by its
# version, so name a new one if a program has already used other packages of this version.
# --clients: only the clients and the providers for Orleans applications, in about a minute instead of ten.
# To pack only the tool, and only for this machine, see docs/cli.md, Without a clone.
# --built: packs what the last Release build made, and the tool only for this machine; the tests use it.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
platforms=(linux-x64 linux-musl-x64 linux-arm64 osx-arm64 osx-x64 win-x64)
mode=''
case ${1:-} in
  --clients | --built) mode=$1; shift ;;
esac
if [[ $# -gt 2 || ${1:-} == -* || ${2:-} == -* ]]; then
  echo 'Usage: ./pack.sh [--clients | --built] [FOLDER] [VERSION]' >&2
  exit 1
fi
folder=${1:-$root/obj/packages}
mkdir -p "$folder"
folder=$(cd "$folder" && pwd -P)
if [[ $root$folder == *[\"\;%*?\|\\]* ]]; then
  echo 'MSBuild cannot pack if the path of the clone or of the packages has one of these characters: " ; % * ? | \' >&2
  exit 1
fi
options=(-c Release -v quiet --nologo -clp:NoSummary)
pack=("${options[@]}" -o "$folder" ${2:+-p:Version=$2})
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
source "$root/src/build.env"

if [[ $mode == --built ]]; then
  dotnet pack "$root/OrleansKv.sln" --no-build "${pack[@]}"
  exit
fi

dotnet pack "$root/src/Clients.slnx" "${pack[@]}"
if [[ $mode == --clients ]]; then
  ls -1 "$folder"
  exit
fi

for project in AspNetCore DistributedLock Aspire.Hosting; do
  dotnet pack "$root/src/Extensions/$project" "${pack[@]}"
done

# A folder of its own for what is built here: the programs in bin/ are for this machine.
work=$root/obj/tool
rm -rf "$work/programs"
for platform in "${platforms[@]}"; do
  echo "Compiling the tool for $platform"
  for program in Clients/Cli:kv Silo:server; do
    dotnet publish "$root/src/${program%:*}" -r "$platform" --artifacts-path "$work/build" \
      -o "$work/programs/$platform/${program#*:}" "${options[@]}"
  done
done
list=$(IFS=';'; echo "${platforms[*]}")
dotnet pack "$root/src/Clients/Tool" "${pack[@]}" -p:ToolPrograms="$work/programs" "-p:ToolPackageRuntimeIdentifiers=\"$list\""
ls -1 "$folder"
