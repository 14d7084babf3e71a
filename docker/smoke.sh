#!/usr/bin/env bash
# Smoke test for the shipped artifacts. It writes keys, kills a node, keeps reading and writing, restarts the node, compares all three
# replicas, and stops one node with SIGTERM.
#   docker/smoke.sh compose            builds and runs docker/compose.yaml (docker or podman; override with COMPOSE="podman-compose")
#   docker/smoke.sh image NAME         runs an existing image on the host network (podman; override with ENGINE=docker)
#   docker/smoke.sh files NAME         the same without a container runtime: each node runs with the image's files as a read-only
#                                      root, and with the image's user, environment and command (needs root and buildah)
#   docker/smoke.sh published FOLDER   runs the output of `dotnet publish src/Cli -o FOLDER` with the image's configuration
set -euo pipefail
cd "$(dirname "$0")/.."

mode=${1:?"compose, image NAME, files NAME, or published FOLDER"}
keys=100
# The three nodes' HTTP ports, then their Akka ports. compose.yaml defines its own.
read -ra ports <<<"${PORTS:-8081 8082 8083 14053 14054 14055}"
compose="${COMPOSE:-docker compose} -f docker/compose.yaml"
engine=${ENGINE:-podman}
work=""
container=""
pids=(0 0 0)

say() { echo "smoke: $*"; }
fail() { say "FAILED: $*" >&2; exit 1; }
name_of() { echo "n$(($1 + 1))"; }

# The settings of node 0, 1 or 2, as NAME=VALUE, for modes in which all nodes share the host network.
environment_of() {
  echo "AKKAKV__NODE__NAME=$(name_of "$1") AKKAKV__NODE__RACK=r$(($1 + 1))" \
    "AKKAKV__REMOTE__HOST=127.0.0.1 AKKAKV__REMOTE__PORT=${ports[$(($1 + 3))]} AKKAKV__REMOTE__PUBLIC_HOST=127.0.0.1 AKKAKV__LANES__PORT=0" \
    "AKKAKV__HTTP__HOST=127.0.0.1 AKKAKV__HTTP__PORT=${ports[$1]} AKKAKV__HTTP__DRAIN_TIME=1s AKKAKV__METRICS__PORT=0" \
    "AKKAKV__CLUSTER__SEED_NODES=127.0.0.1:${ports[3]},127.0.0.1:${ports[4]},127.0.0.1:${ports[5]} AKKAKV__CLUSTER__EXPECT=3" \
    "AKKAKV_SERVERS=http://127.0.0.1:${ports[$1]}"
}

start_published() {
  local folder_of_data
  folder_of_data="$work/$(name_of "$1")"
  # shellcheck disable=SC2046 # The words of the environment are meant to be split.
  env -i PATH="$PATH" HOME="$work" TMPDIR="$work" ${DOTNET_ROOT:+DOTNET_ROOT="$DOTNET_ROOT"} $(environment_of "$1") \
    AKKAKV__NODE__DATA_DIRECTORY="$folder_of_data" dotnet "$target/akkakv.dll" node --config hocon/docker.conf >>"$folder_of_data.log" 2>&1 &
  pids[$1]=$!
}

# Reads the image's metadata.
config_of() { buildah inspect --type image --format "{{range .OCIv1.Config.$1}}{{.}} {{end}}" "$target"; }

# Runs in a separate mount namespace and root. Every step execs, so the PID stays the same.
start_files() {
  local data
  data="$work/$(name_of "$1")"
  install -d -o 1654 -g 1654 "$data"
  # shellcheck disable=SC2016,SC2046
  unshare --mount sh -c '
    set -e
    mount --bind "$1" "$1" && mount --bind "$2" "$1/data" && mount -t proc proc "$1/proc" && mount --rbind /dev "$1/dev"
    mount -o remount,bind,ro "$1"
    root=$1
    shift 2
    exec chroot "$root" "$@"' mounted "$root" "$data" \
    setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups --no-new-privs --bounding-set=-all --inh-caps=-all \
    env -i $(config_of Env) $(environment_of "$1") $(config_of Entrypoint) $(config_of Cmd) >>"$data.log" 2>&1 &
  pids[$1]=$!
}

# Matches compose.yaml: only the volume is writable, and the process has no extra privileges.
create_container() {
  local name
  name=$(name_of "$1")
  install -d -o 1654 -g 1654 "$work/$name"
  # shellcheck disable=SC2046
  "$engine" create --name "$prefix-$name" --network host --read-only --cap-drop all --security-opt no-new-privileges \
    $(printf -- '-e %s ' $(environment_of "$1")) -v "$work/$name:/data" "$target" >/dev/null
}

start() {
  case $mode in
    published) start_published "$1" ;;
    files) start_files "$1" ;;
    image) "$engine" start "$prefix-$(name_of "$1")" >/dev/null ;;
    *) $compose start "$(name_of "$1")" >/dev/null ;;
  esac
}

# Sends a signal and waits for the node to exit. Returns its exit code, which is 137 if it was killed.
end_by() {
  local node=$2 code=0
  case $mode in
    published | files)
      kill "-$1" "${pids[$node]}"
      wait "${pids[$node]}" 2>/dev/null || code=$?
      ;;
    image)
      "$engine" kill -s "$1" "$prefix-$(name_of "$node")" >/dev/null
      code=$("$engine" wait "$prefix-$(name_of "$node")")
      ;;
    *)
      $compose kill -s "SIG$1" "$(name_of "$node")" >/dev/null
      code=$("${ENGINE:-docker}" wait "$($compose ps -aq "$(name_of "$node")")")
      ;;
  esac
  return "$code"
}
kill_hard() { end_by KILL "$1" || true; }

clean() {
  case $mode in
    published | files)
      for pid in "${pids[@]}"; do [ "$pid" = 0 ] || kill "$pid" 2>/dev/null || true; done
      wait
      [ -z "$container" ] || buildah rm "$container" >/dev/null
      ;;
    image) for node in 0 1 2; do "$engine" rm -f "$prefix-$(name_of "$node")" >/dev/null 2>&1 || true; done ;;
    *) $compose down --volumes --timeout 30 >/dev/null 2>&1 || true ;;
  esac
  [ -z "$work" ] || rm -rf "$work"
}

# Retries a command until it succeeds, for up to a minute.
until_true() {
  local what=$1 tries=0
  shift
  until "$@" >/dev/null 2>&1; do
    tries=$((tries + 1))
    [ "$tries" -lt 300 ] || fail "timed out after one minute waiting until $what"
    sleep 0.2
  done
}

url() { echo "http://127.0.0.1:${ports[$1]}$2"; }
ready() { curl -fsS -m 3 "$(url "$1" /health/ready)"; }
put() { curl -fsS -m 10 -X PUT --data-binary "$3" "$(url "$1" "/kv/$2?w=${4:-2}")"; }
get() { curl -fsS -m 10 -H 'Accept: application/octet-stream' "$(url "$1" "/kv/$2?r=${3:-2}")"; }

case $mode in
  published) target=$(cd "${2:?"the output directory of dotnet publish"}" && pwd) ;;
  image | files) target=${2:?"the name of the image"} ;;
  compose) ;;
  *) fail "'$mode' is not compose, image, files or published" ;;
esac
prefix="akkakv-smoke-$$"
[ "$mode" = compose ] || work=$(mktemp -d)
trap clean EXIT
if [ "$mode" = files ]; then
  container=$(buildah from --pull-never "$target")
  root=$(buildah mount "$container")
  user=$(buildah inspect --type image --format '{{.OCIv1.Config.User}}' "$target")
fi

say "starting three nodes"
case $mode in
  published | files) for node in 0 1 2; do start "$node"; done ;;
  image)
    for node in 0 1 2; do
      create_container "$node"
      start "$node"
    done
    ;;
  *) $compose up -d --build ;;
esac
for node in 0 1 2; do until_true "$(name_of "$node") is ready" ready "$node"; done
[ "$mode" != image ] || "$engine" exec "$prefix-n1" dotnet /app/akkakv.dll ready || fail "the image's health check failed on a node that is ready"
[ "$mode" != compose ] || $compose exec -T n1 akkakv status >/dev/null || fail "the CLI in a container cannot administer its node"

say "writing $keys keys to all three nodes"
for ((key = 0; key < keys; key++)); do until_true "key-$key is on all three" put $((key % 3)) "key-$key" "value-$key" all; done

say "killing n2"
kill_hard 1
for ((key = 0; key < keys; key++)); do [ "$(get $((key % 2 * 2)) "key-$key")" = "value-$key" ] || fail "key-$key has the wrong value"; done
say "writing while n2 is down"
for ((key = 0; key < keys; key++)); do put $((key % 2 * 2)) "key-$key" "later-$key" || fail "key-$key cannot be written with one node down"; done

say "restarting n2"
start 1
until_true "n2 is ready again" ready 1

# A ready node has received the writes that it missed. Kill the others so that only n2 can respond.
kill_hard 0
kill_hard 2
for ((key = 0; key < keys; key++)); do [ "$(get 1 "key-$key" 1)" = "later-$key" ] || fail "n2 is missing the latest value of key-$key"; done
say "all $keys keys are on n2, which was down when they were written"

start 0
start 2
for node in 0 1 2; do until_true "$(name_of "$node") is ready again" ready "$node"; done
for ((key = 0; key < keys; key++)); do
  for node in 0 1 2; do [ "$(get "$node" "key-$key" all)" = "later-$key" ] || fail "key-$key differs between nodes"; done
done

say "stopping n3 with SIGTERM"
started=$SECONDS
end_by TERM 2 || fail "n3 exited with code $?"
[ $((SECONDS - started)) -le 30 ] || fail "n3 took $((SECONDS - started)) s to stop"
say "passed"
