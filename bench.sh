#!/usr/bin/env bash
# Measures this store, other systems, and the maximum that the stack can reach, in turns on this machine.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)

usage() {
  cat <<'TEXT'
./bench.sh [parts] [options]           default: the parts from put to start, in 90 minutes; see bench/README.md
  put get                              1 and 64 clients, and a fixed rate
  one-key inserts ycsb                 64 clients: one key; new keys; YCSB A, B, C, F
  kill                                 kills a node under load; for etcd, the leader
  million start                        1,000,000 keys: throughput, memory, and a node's startup time
  service [--baseline CLONE,...]       64, 1 and 1,024 callers that share a .NET client, compared with etcd and the
       [--loads puts,gets,new-keys,    textbook Orleans design, or with published clones of other versions: 13 rounds
         transactions,shared-key]      of shuffled 1 s turns after a warm-up of 60 s. --loads, --via and --clients
       [--via orleans,http]            restrict the run
       [--value-bytes N]               the size of the random values that it writes (100)
  failover                             the longest put after a silo is killed, compared with the textbook design
  overload                             puts at fixed rates above capacity, a burst and a pause; needs root
  slow                                 a throttled node, compared with etcd; slow reads of --many-keys, which need cc
  cold                                 seconds until a new cluster, and a restarted node, reach full throughput
  lists                                listings, a queue, expiry and clears, with --many-keys and 10% of them
  bulk                                 import, range, count, export, backup and restore of 100,000 keys, and etcd's
  size [--sets small,large,json]       a new node, backup, export, restore and counts with --many-keys, ten times as
       [--baseline CLONE,...]          many, and a fifth as many of 20 kB; compared with etcd and other versions. Needs
       [--patience SECONDS]            30 GB of disk, and abandons a step after 1,800 s
  fleet                                up to 10,000 watchers (1% of --many-keys), a simultaneous start, registration
                                       and a contended lock, compared with etcd; needs ulimit -Hn 20000
  resp                                 the Redis port compared with HTTP, etcd and Redis, also with pipelines
  txn                                  transactions and a watch, compared with etcd; slow syncs need cc and strace
  queue [--via orleans,http]           16 workers that push, claim and acknowledge jobs, compared with PostgreSQL,
                                       and with --many-keys delayed jobs
  dotnet                               the .NET client: puts at the key's owner; transfers, also while a node fails
  soak                                 memory under load: one reading per round, --rounds 120 --seconds 60
  grain-state [--grains N]             writes of grain state: embedded, Redis and PostgreSQL
  grain-state stop [--grains N]        activations, and last states at a stop: embedded and Redis (see StopRun.cs)
  grain-state streams [--queues N]     stream events alongside writes of grain state (see StreamRun.cs)
  grain-state large                    a long journal, many subscribers and a large state, through a kill of all silos
  micro [FILTER]                       microbenchmarks of single components
  store [KEYS ROWS BYTES SECONDS]      commits of ROWS rows to one store (1000 12 280 5)
  self-test                            tests of the load generator and its statistics

  --quick                              one round, one second per figure: checks that everything works
  --rounds N                           rounds whose median is shown (default 6; service 13; failover 3)
  --seconds N  --warm N                seconds of each turn (3); maximum seconds of the warm-up (90)
  --systems store,etcd                 measure only these, of: store etcd etcd-grpc redis redis-wait nats ceiling
                                       textbook (default: all that are installed), or baseline: the first --baseline
  --without-silos                      run the store's nodes without silos (no membership in the cluster file)
  --slow-links                         add 1 ms to a round trip between the nodes of the store, and of etcd
  --no-build                           use the last build
  --clients 1,16,64,256   --keys N   --many-keys N   --put-rate N   --get-rate N   --port N

  KV_BENCH_HOME    the folder for all systems' data and for results (default .bench/ here); never on tmpfs
TEXT
}

fail() { echo "$*" >&2; exit 1; }

# build PROJECT [publish]
build() {
  [[ -n ${no_build:-} ]] && return
  local log=$home/build.log
  dotnet "${2:-build}" "$root/$1" -c Release -v quiet --nologo -clp:NoSummary </dev/null >"$log" 2>&1 && return
  cat "$log"
  fail "$1 could not be built; the errors are above."
}

# The program of a system and its package on Debian; nothing for the project's own.
program_of() {
  case $1 in
    etcd | etcd-grpc) echo etcd etcd-server ;;
    redis | redis-wait) echo redis-server redis-server ;;
    nats) echo nats-server nats-server ;;
    textbook)
      local installed=(/usr/lib/postgresql/*/bin/postgres)
      echo "${installed[0]}" postgresql
      ;;
  esac
}

systems=
arguments=()
while (($#)); do
  case $1 in
    -h | --help) usage; exit ;;
    --systems) systems=${2:?"--systems takes names with commas"}; shift ;;
    --no-build) no_build=yes ;;
    *) arguments+=("$1") ;;
  esac
  shift
done

home=${KV_BENCH_HOME:-$root/.bench}
mkdir -p "$home" || exit 1
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
command -v dotnet >/dev/null && dotnet --list-sdks | grep -q '^1[1-9]\.' ||
  fail 'The .NET 11 SDK is required: https://dotnet.microsoft.com/download/dotnet/11.0'

if [[ ${arguments[0]:-} == self-test ]]; then
  exec dotnet test "$root/bench/Load.Tests" -c Release --nologo
fi
if [[ ${arguments[0]:-} == store ]]; then
  build bench/Micro
  cd "$home" || exit 1
  exec dotnet "$root/bench/Micro/bin/Release/net11.0/OrleansKv.Micro.dll" "${arguments[@]}"
fi
if [[ ${arguments[0]:-} == grain-state ]]; then
  build bench/GrainState
  exec dotnet "$root/bench/GrainState/bin/Release/net11.0/OrleansKv.GrainState.dll" "$home" "${arguments[@]:1}" \
    ${systems:+--systems "$systems"}
fi
if [[ ${arguments[0]:-} == micro ]]; then
  build bench/Micro
  cd "$home" || exit 1
  exec dotnet "$root/bench/Micro/bin/Release/net11.0/OrleansKv.Micro.dll" \
    --filter "${arguments[1]:-*}" "${arguments[@]:2}"
fi

# Succeeds if the command line has this part or option.
has() { [[ " ${arguments[*]:-} " == *" $1 "* ]]; }

defaults=store,etcd,etcd-grpc,redis,redis-wait,nats,ceiling
if has failover; then defaults=store,textbook; fi
if has queue; then defaults=store; fi
if has service; then defaults=store,etcd-grpc,textbook; fi
if has service && has --baseline; then defaults=store; fi
for system in $(tr , ' ' <<<"${systems:-$defaults}"); do
  read -r program package < <(program_of "$system")
  if [[ -z ${program:-} ]] || command -v "$program" >/dev/null; then
    chosen=${chosen:+$chosen,}$system
  elif [[ -n $systems ]]; then
    fail "$system needs $program, which is missing. On Debian: apt-get install $package"
  else
    echo "$system is left out: $program is not installed (Debian: apt-get install $package)"
  fi
done
build bench/Runner
build src/Silo publish # precompiled, as it is deployed
if [[ ${arguments[*]:-} =~ bulk|size ]]; then build src/Clients/Cli; fi
if [[ $chosen == *ceiling* ]]; then build bench/Ceiling; fi
if [[ $chosen == *textbook* ]]; then build bench/Textbook publish; fi

# The generator shares the processors with the servers: one thread for its sockets, without switches to others.
# A service would not be set up like that, so its parts keep the runtime's defaults.
if ! has service && ! has failover && ! has fleet && ! has overload && ! has queue; then
  export DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS=1 DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT=1
fi
exec dotnet "$root/bench/Runner/bin/Release/net11.0/OrleansKv.Runner.dll" "$root" "$home" \
  --systems "$chosen" "${arguments[@]+"${arguments[@]}"}"
