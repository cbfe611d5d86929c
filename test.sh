#!/usr/bin/env bash
# Builds, runs "dotnet test" and ends with one line: N passed, N failed, N skipped. See docs/internals/testing.md.
# Also runs with the bash 3.2 of macOS.
set -uo pipefail
CDPATH='' cd "$(dirname "${BASH_SOURCE[0]}")" || exit 1

usage='./test.sh [options]     without options, the first tier: it needs only the .NET SDK
  --tier 1|2            only this tier; the second has the slow tests, and those that need root or other programs
  --long [PART]         all three tiers, with more seeds, rounds and cases; or one part of that:
                        protocol hosts owners voters new-keys transactions backups aging (these are simulated),
                        processes upgrades packages orleans faults units year (an hour, or KV_YEAR minutes)
  --filter NAME         the first two tiers of one project, for example Core.Tests or core
  --in-turn             one project at a time
  --seed S              repeat one simulation, or with --faults one sequence of faults
  --soak [MINUTES]      simulate new seeds (default 10)
  --known-seeds         run the negative controls, and record the seeds that catch them
  --faults [MINUTES]    real nodes under random faults (default 30)
  --compare-etcd        the same faults for this store and for etcd
  --coverage            measure which lines and branches of src/ the tests reach, in obj/coverage'
fail() { echo "$*" >&2; exit 1; }

first_tier='Tier!=2&Tier!=3' tier='' project='' requested='' coverage='' part='' jobs=3 minutes=0
while (($#)); do
  case $1 in
    --tier) tier=${2:-}; [[ $tier == [12] ]] || fail '--tier takes 1 or 2; --long adds the third.'; shift ;;
    --long) export KV_LONG=1; if [[ ${2:--} != -* ]]; then part=$2; shift; fi ;;
    --filter) project=${2:?"--filter takes the name of a project"}; shift ;;
    --in-turn) jobs=1 ;;
    --seed) export KV_SEED=${2:-}; [[ $KV_SEED =~ ^-?[0-9]+$ ]] || fail '--seed takes a number.'
      project=Simulation tier=${tier:-1}; shift ;;
    --soak) minutes=10; if [[ ${2:-} =~ ^[0-9]+$ ]]; then minutes=$2; shift; fi
      export KV_SOAK=$minutes; project=Simulation requested+='|OnRequest=soak' ;;
    --faults) minutes=30; if [[ ${2:-} =~ ^[0-9]+$ ]]; then minutes=$2; shift; fi
      export KV_FAULTS=$minutes; requested+='|OnRequest=faults' ;;
    --known-seeds) project=Simulation requested+='|FullyQualifiedName~ControlTests' ;;
    --compare-etcd) export KV_COMPARE=1; requested+='|OnRequest=etcd' ;;
    --coverage) coverage=$PWD/obj/coverage jobs=1 ;;
    -h | --help) echo "$usage"; exit ;;
    *) fail "$usage" ;;
  esac
  shift
done
[[ $requested != *faults* && $requested != *etcd* ]] || project=Faults
[[ -z ${KV_LONG:-}${KV_SEEDS:-} ]] || minutes=$((24 * 60)) jobs=1 # one long test fills a small machine

if [[ -n $requested ]]; then filter=${requested#|}
elif [[ $tier == 2 ]]; then filter='Tier=2&Tier!=3'
elif [[ $tier == 1 || -z ${KV_LONG:-}$project$coverage ]]; then filter=$first_tier
elif [[ -n ${KV_LONG:-} ]]; then filter='OnRequest!=soak&OnRequest!=faults&OnRequest!=etcd'
else filter='Tier!=3'; fi

target=OrleansKv.sln
[[ -z $coverage ]] || target=tests/coverage.slnf
projects=$(grep -oE '[A-Za-z]+\.Tests' "$target" | uniq) # the slowest come first
[[ -z $part || -z $project$tier ]] || fail 'A part of --long selects the tests itself: leave out the other options.'
case $part in
  '') ;;
  protocol) project=Simulation filter+='&FullyQualifiedName!~ThemeTests&Part!=aging' ;;
  hosts | owners | voters | new-keys | transactions | backups | aging) project=Simulation filter="Part=$part" ;;
  processes) project=Process filter+='&Part!=upgrades&Part!=packages' ;;
  upgrades | packages) projects=Process.Tests filter="Part=$part" ;; # they pack what the whole solution builds
  orleans) project=$part ;;
  faults) project=$part filter+='&Part!=year' ;;
  year) project=Faults filter="Part=$part" ;;
  units) projects=$(grep -vE '^(Simulation|Process|Orleans|Faults)\.' <<<"$projects") ;;
  *) fail "$usage" ;;
esac
if [[ -n $project ]]; then
  name=$(grep -ixF -e "$project" -e "$project.Tests" <<<"$projects") ||
    fail "There is no test project '$project'${coverage:+ with coverage}. Use one of: ${projects//$'\n'/ }"
  projects=$name target=$(echo ./*/"$name/$name.csproj")
fi

dotnet --list-sdks 2>/dev/null | grep '^1[1-9]\.' >/dev/null || fail 'The .NET 11 SDK is required.'
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
export RunAnalyzers=${RunAnalyzers:-false} # also for the tests that build
# Short-lived processes lose more by optimizing and spinning than they gain. The numbers are hexadecimal.
[[ $projects == Simulation.Tests && $minutes != 0 ]] || export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0 \
  DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCountThreshold=2000 DOTNET_TC_CallCountingDelayMs=64

logs=$PWD/obj/test scratch='' watcher=''
export KV_REPORT=$logs/simulation.txt KV_RESULTS=$PWD/obj/faults
rm -rf "$logs" "$KV_RESULTS"/*.md "$KV_RESULTS/progress.log" ${coverage:+"$coverage"}
mkdir -p "$logs" "$KV_RESULTS" && touch "$KV_REPORT" "$KV_RESULTS/progress.log" || exit 1
trap '[[ -z $watcher ]] || kill "$watcher" 2>/dev/null; [[ -z $scratch ]] || rm -rf "$scratch"' EXIT

build() { # arguments of dotnet
  (source src/build.env && dotnet "$@" -c Release -v quiet -clp:NoSummary) </dev/null >"$logs/build.log" 2>&1 ||
    { cat "$logs/build.log"; fail 'The build failed.'; }
}
echo 'Building.'
# The coverage collector finds the framework's assemblies only beside the tests.
build build "$target" ${coverage:+-p:PreserveCompilationContext=true}
# The later tiers start hundreds of nodes, and pack them.
if [[ $filter != "$first_tier" && $projects =~ Process|Faults ]]; then
  build publish src/Silo --no-build
  export KV_PRECOMPILED=1
fi

# Every commit of a store waits for its sync, which costs nothing in memory.
room=$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }')
if [[ -z ${TMPDIR:-} && ${room:-0} -ge $((3 << 20)) ]] && ! grep -q ' /dev/shm .*noexec' /proc/mounts; then
  scratch=$(mktemp -d /dev/shm/orleanskv-XXXXXX) && chmod 711 "$scratch" && export TMPDIR=$scratch # 711: for PostgreSQL
fi
if [[ -n $requested || $part == year ]]; then tail -q -f "$KV_REPORT" "$KV_RESULTS/progress.log" & watcher=$!; fi

options=(--results-directory "$logs")
[[ -z $coverage ]] ||
  options+=(-c Release --no-build -tl:off --settings tests/coverage.runsettings --collect 'XPlat Code Coverage')
# To name a test that hangs or crashes takes one more process for each project. The first tier has only a time limit.
if [[ $filter == "$first_tier" ]]; then
  options+=(-- "RunConfiguration.TestSessionTimeout=$(((minutes + 15) * 60000))")
else
  options+=(--blame-hang-timeout $((10#$minutes + 15))m --blame-hang-dump-type none)
  # Each of the three soaks takes the whole time, so none may wait for a processor.
  [[ $requested != *soak* ]] || options+=(-- xUnit.MaxParallelThreads=3)
fi

# test_project NAME OPTION...: its output is printed in one piece, because other projects run beside it.
# NAME+WORD runs only the tests with that word in their full names, and NAME-WORD the others.
test_project() {
  local job=$1 name=${1%[+-]*} tests code
  shift
  case $job in
    *+*) filter+="&FullyQualifiedName~${job#*+}" ;;
    *-*) filter+="&FullyQualifiedName!~${job#*-}" ;;
  esac
  tests=$(echo ./*/"$name")
  [[ -n $coverage ]] || tests+=/bin/Release/net11.0/OrleansKv.$name.dll # saves a run of MSBuild
  dotnet test "$tests" --filter "$filter" --logger "trx;LogFileName=$job.trx" "$@" >"$logs/$job.log" 2>&1
  code=$?
  cat "$logs/$job.log"
  return $((code != 0))
}
run() { # niceness, how many at a time; the names of projects on standard input
  logs=$logs coverage=$coverage filter=$filter xargs -P "$2" -I {} \
    nice -n "$1" "$BASH" -c "$(declare -f test_project)"'; test_project "$@"' test.sh {} "${options[@]}"
}
# Their nodes have the product's own deadlines, so Process and Faults do not share the machine with another project.
run_in_real_time() {
  local code=0
  awk '/^(Process|Faults)/' <<<"$projects" | run 0 1 || code=1
  # Orleans.Tests runs one test at a time. In one piece, it would outlast all the others.
  awk '/^Orleans/ { print $0 "+Embedded"; print $0 "-Embedded" } !/^(Orleans|Process|Faults|Simulation)/' \
    <<<"$projects" | run 0 $jobs || code=1
  return $code
}
run_all() {
  if [[ $filter == "$first_tier" || -n $coverage$project$part ]]; then run 0 $jobs <<<"$projects"; return; fi
  # The simulation has no deadlines in real time, so it can use the processor whenever the other tests wait.
  # The pipe carries nothing. Unlike "&", it lets Ctrl+C end both.
  { DOTNET_TieredPGO=1 run 19 1 <<<Simulation.Tests >&3 | run_in_real_time; } 3>&1
}

echo "Testing. The full output and the reports are in obj/test."
SECONDS=0 summary='^[A-Za-z]+! +- Failed: +([0-9]+), Passed: +([0-9]+), Skipped: +([0-9]+),.* - OrleansKv\.(.+)\.dll'
run_all 2>&1 | tee "$logs/test.log" |
  while IFS= read -r line; do
    [[ $line =~ $summary ]] || continue
    set -- "${BASH_REMATCH[@]:1}"
    printf '%5d s  %s: %d passed, %d failed, %d skipped\n' $SECONDS "$4" "$2" "$1" "$3"
  done | tee "$logs/summary.txt"
code=$?
read -r passed failed skipped < <(awk '{ p += $4; f += $6; s += $8 } END { print p+0, f+0, s+0 }' "$logs/summary.txt")

[[ -z $requested && $part != year ]] || cat "$KV_RESULTS"/*.md 2>/dev/null
if [[ $requested == *ControlTests* ]] && ((code == 0 && passed > 0)); then
  awk '/^  caught by seed / && $4 > 2 { print substr($0, index($0, ": ") + 2) "\t" $4 }' "$KV_REPORT" |
    LC_ALL=C sort >tests/Simulation.Tests/Mutants/known-seeds.txt
fi
if [[ -n $coverage ]]; then
  dotnet tool restore >/dev/null && dotnet reportgenerator -reports:"$logs/*/coverage.cobertura.xml" \
    -targetdir:"$coverage" -reporttypes:'Html;TextSummary' -verbosity:Error &&
    grep -E '^[A-Za-z].*%|^  (Line|Branch) coverage' "$coverage/Summary.txt" || code=1
fi
if [[ $tier == 2 ]]; then
  echo 'The twenty slowest tests:'
  sed -nE 's/.*<UnitTestResult .* testName="([^"]*)".* duration="([0-9:]+(\.[0-9])?).*/  \2  \1/p' "$logs"/*.trx |
    LC_ALL=C sort -r | sed -n 's/&quot;/"/g; s/ OrleansKv\./ /; 1,20p' | cut -c 1-200
fi
# Each failure with its message and its place, and each project that crashed or hung.
awk '/^  Failed / { left = 200 }  /^The (active test run was aborted|test running when)/ { left = 20 }
     /^  Stack Trace:/ && left > 0 { left = 8 }  /^  Standard Output|^[A-Za-z]+! +- |^Test run for/ { left = 0 }
     left-- > 0 { print substr($0, 1, 300) }' "$logs/test.log"
if ((failed == 0 && (code != 0 || passed + skipped == 0))); then
  tail -n 20 "$logs/test.log"
  echo 'The run was incomplete, or found no test.'
  failed=1
fi
echo "$passed passed, $failed failed, $skipped skipped"
((failed == 0))
