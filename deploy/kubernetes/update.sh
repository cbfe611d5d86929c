#!/usr/bin/env bash
# Restarts the pods that do not run the newest revision of the StatefulSet: those that do not serve first, then one at a
# time, and only while all others serve and have caught up. So the cluster keeps its majority. After a failure, run it
# again.
#   KV_CA=ca.crt KV_TOKEN_FILE=admin.token deploy/kubernetes/update.sh [--namespace NAME] [--context NAME]
# The arguments are options of kubectl. KV is the command line; by default, kv in this repository.
set -euo pipefail
name=orleanskv
kv=${KV:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)/kv}
kube=(kubectl "$@")
work=$(mktemp -d)
forward=
trap '[[ -z $forward ]] || kill "$forward" 2>/dev/null || true; rm -rf "$work"' EXIT

fail() {
  echo "error: $1" >&2
  exit 1
}

get() { "${kube[@]}" get "$1" -o "jsonpath={$2}"; }

is_ready() { [[ $(get "pod/$1" '.status.conditions[?(@.type=="Ready")].status' 2>/dev/null) == True ]]; }

# Runs 'kv status' with these options for the node of a pod, through a free local port.
status_of() {
  local line port result=0
  : >"$work/port"
  "${kube[@]}" port-forward "pod/$1" :3000 >"$work/port" &
  forward=$!
  until [[ -s $work/port ]] || ! kill -0 "$forward" 2>/dev/null; do sleep 0.1; done
  read -r line <"$work/port" || true # Forwarding from 127.0.0.1:40123 -> 3000
  port=${line#*:}
  "$kv" status "${@:2}" --server "https://localhost:${port%% *}" >"$work/status" || result=1
  kill "$forward" 2>/dev/null || true
  forward=
  return $result
}

# Waits until the node of a pod has caught up with all others.
catch_up() { status_of "$1" --wait; }

restart() {
  echo "Restarting $*"
  "${kube[@]}" delete --ignore-not-found pod "$@" >/dev/null
  local limit=$((SECONDS + 900)) # a node may verify a large store first
  for pod in "$@"; do
    until is_ready "$pod" || ((SECONDS > limit)); do sleep 1; done
    is_ready "$pod" && catch_up "$pod" ||
      fail "$pod does not serve or has not caught up. Correct that and run this again: no other pod was restarted."
  done
}

# The controller has to see a change before it names the newest revision.
until [[ $(get "statefulset/$name" .metadata.generation) == "$(get "statefulset/$name" .status.observedGeneration)" ]]
do sleep 1; done
[[ $(get "statefulset/$name" .spec.updateStrategy.type) == OnDelete ]] ||
  fail "Kubernetes itself updates statefulset/$name: first set its strategy to OnDelete (deploy/README.md, Updates)."
newest=$(get "statefulset/$name" .status.updateRevision)

replicas=$(get "statefulset/$name" .spec.replicas)

# Pod 0 is node A. All pods vote, unless one that serves names the voters.
letters=ABCDEFGHIJKLMNOPQRSTUVWXYZ
voters=$letters
for ((i = 0; i < replicas; i++)); do
  is_ready "$name-$i" && status_of "$name-$i" --json || continue
  status=$(tr -d ' \n' <"$work/status")
  [[ $status != *'"change":{'* ]] || fail "The nodes are being changed. Run this again when that has ended."
  [[ ! $status =~ \"voters\":\[([A-Z\",]*)\] ]] || voters=${BASH_REMATCH[1]}
  break
done

all='' down='' up='' outside=''
for ((i = replicas - 1; i >= 0; i--)); do
  pod=$name-$i
  [[ $voters != *${letters:i:1}* ]] || all+=" $pod"
  [[ $(get "pod/$pod" .metadata.labels.controller-revision-hash 2>/dev/null) == "$newest" ]] && continue
  if [[ $voters != *${letters:i:1}* ]]; then outside+=" $pod"
  elif is_ready "$pod"; then up+=" $pod"
  else down+=" $pod"
  fi
done

# A pod without a vote never becomes ready, and no other one needs it.
[[ -z $outside ]] || "${kube[@]}" delete --ignore-not-found pod $outside >/dev/null
[[ -z $down ]] || restart $down
for pod in $up; do
  for other in $all; do
    [[ $other == "$pod" ]] || { is_ready "$other" && catch_up "$other"; } ||
      fail "$other does not serve or has not caught up. Correct that and run this again: $pod was not restarted."
  done
  restart "$pod"
done
echo "All pods run the newest revision."
