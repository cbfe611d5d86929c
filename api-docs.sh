#!/usr/bin/env bash
# Generates the API reference of the packages from their XML comments, in obj/api-reference/site.
#   ./api-docs.sh [--serve]
# --serve: also serves it at http://localhost:8080; its menu and search need a server. Other options go to docfx too.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
source src/build.env

rm -rf obj/api-reference
dotnet tool restore >/dev/null
dotnet docfx docs/api/docfx.json "$@"
