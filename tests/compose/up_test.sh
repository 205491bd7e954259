#!/bin/sh
# Protects the README's two commands: deploy/up from nothing, again after a node has died, and again without options on a
# cluster that was made with others; deploy/down. Needs root: it has a network of its own, as the ports are fixed.
set -eu
if [ "${1:-}" != inside ]; then exec unshare --net "$0" inside; fi
ip link set lo up
root=$(cd "$(dirname "$0")/../.." && pwd)
RING_HOME=$(mktemp -d)/cluster
export RING_HOME
second=${RING_HOME%/cluster}/second
helpers=
clean_up() {
  "$root/deploy/down" --wipe >/dev/null 2>&1 || true
  RING_HOME=$second "$root/deploy/down" --wipe >/dev/null 2>&1 || true
  for pid in $helpers; do kill "$pid" 2>/dev/null || true; done
  rm -rf "${RING_HOME%/cluster}"
}
trap clean_up EXIT
fail() { echo "$*"; cat "${RING_HOME%/cluster}"/*.out; echo "0 passed, 1 failed"; exit 1; }
up() { "$root/deploy/up" "$@" > "${RING_HOME%/cluster}/up.out" 2>&1; }
up_second() { RING_HOME=$second "$root/deploy/up" --nodes 1 > "$second.out" 2>&1; }
ringctl() { "$root/build/bin/ringctl" "$@"; }

up || fail "deploy/up does not start a cluster from nothing"
ringctl table create music --key artist:S > /dev/null
ringctl put music '{"artist": "Nina Simone"}' > /dev/null
printed=$(grep 'aws dynamodb' "${RING_HOME%/cluster}/up.out") || fail "deploy/up prints no aws command"
case $printed in *"--endpoint-url http://127.0.0.1:8000") ;; *) fail "the aws command names another endpoint" ;; esac
env -i PATH=/usr/bin:/bin HOME="$RING_HOME" AWS_EC2_METADATA_DISABLED=true sh -c "$printed" | grep -q Nina ||
  fail "the printed aws command does not show the item"

# A second cluster finds every default port taken.
up_second || fail "deploy/up does not start a second cluster beside the first"
grep -qF "delete $second/ports" "$second.out" || fail "deploy/up does not say that it has taken other ports"
if grep -q 'was in use' "${RING_HOME%/cluster}/up.out"; then fail "deploy/up reports free ports as taken"; fi
tables=$(ringctl --coordinators "$(cat "$second/coordinators")" table list)
case $tables in *music*) fail "the second cluster is the first one" ;; esac
RING_HOME=$second "$root/deploy/down" > /dev/null

# A stale pid file names a process that is not the cluster's.
sleep 600 &
bystander=$!
helpers=$bystander
echo "$bystander" > "$second/node-0.pid"
RING_HOME=$second "$root/deploy/down" | grep -q 'was not running' || fail "deploy/down claims to have stopped something"
grep -q 'State:.S' "/proc/$bystander/status" || fail "deploy/down ended a process that a stale pid file named"

# Another one names a zombie, whose parent never reaps it.
sh -c 'sleep 1 & echo $! > "$1"; exec sleep 600' sh "$second/coordinator-0.pid" &
helpers="$helpers $!"
echo "$bystander" > "$second/node-0.pid"
until grep -qs 'State:.Z' "/proc/$(cat "$second/coordinator-0.pid" 2>/dev/null)/status"; do sleep 0.1; done
up_second || fail "deploy/up takes a zombie or a foreign process for one of the cluster"

# The ports of a stopped cluster are taken meanwhile: it moves, with its data.
ringctl --coordinators "$(cat "$second/coordinators")" table create moved --key id > /dev/null
RING_HOME=$second "$root/deploy/down" > /dev/null
up --nodes 4 || fail "deploy/up does not add a node"
echo 7000 > "$second/ports/coordinator-0.grpc"
up_second || fail "deploy/up does not move a cluster whose ports were taken"
ringctl --coordinators "$(cat "$second/coordinators")" scan moved || fail "the moved cluster has lost its table"
ringctl --coordinators "$(cat "$second/coordinators")" backup create moved > /dev/null || fail "there is no backup location"

# Without its recorded ports, it returns to the usual ones.
"$root/deploy/down" > /dev/null
RING_HOME=$second "$root/deploy/down" > /dev/null
rm -r "$second/ports"
up_second || fail "deploy/up does not start a cluster without its recorded ports"
ringctl scan moved || fail "the moved cluster has not returned to port 7000"
RING_HOME=$second "$root/deploy/down" --wipe > /dev/null
up || fail "deploy/up does not start the first cluster again"
ls "$second-backups"/*/manifests > /dev/null || fail "deploy/down --wipe has deleted the backups"

killed=$(cat "$RING_HOME/node-1.pid")
kill -9 "$killed"
for _ in $(seq 100); do  # it takes a moment to end
  if ! kill -0 "$killed" 2>/dev/null; then break; fi
  sleep 0.1
done
up || fail "deploy/up does not go on after a node has died"
ringctl get music '{"artist": "Nina Simone"}' | grep -q Nina || fail "what was written is not there"
up --coordinators 3 || fail "deploy/up does not add coordinators"
[ "$(ringctl coordinator list | grep -c 'leader\|follower')" = 3 ] || fail "the cluster does not have three coordinators"
up --coordinators 1 || fail "deploy/up does not remove coordinators"
[ "$(ringctl coordinator list | grep -c 127.0.0.1)" = 1 ] || fail "the cluster does not have one coordinator"
ringctl get music '{"artist": "Nina Simone"}' | grep -q Nina || fail "the changed cluster has lost its table"
"$root/deploy/down" --wipe > /dev/null
up --coordinators 3 || fail "deploy/up does not start three coordinators"
"$root/deploy/down" > /dev/null
up || fail "deploy/up without options does not go on with three coordinators"

# The same cluster, with its data, becomes a secured one and stays so.
ringctl table create music --key artist:S > /dev/null
ringctl put music '{"artist": "Nina Simone"}' > /dev/null
if up --secure; then fail "deploy/up --secure accepts a cluster that is running without security"; fi
"$root/deploy/down" > /dev/null
up --secure || fail "deploy/up --secure does not secure a stopped cluster"
[ "$(stat -c %a "$RING_HOME/root.env")" = 600 ] || fail "others can read root.env"
grep -qx 'export AWS_ENDPOINT_URL_STS=https://127.0.0.1:8000' "$RING_HOME/root.env" ||
  fail "root.env lets the Go SDK send web identity tokens to AWS"
if grep -rq 'Nina Simone' "$RING_HOME"; then fail "a file of the secured cluster holds an item in plain text"; fi
"$root/deploy/down" > /dev/null
up || fail "deploy/up without options does not go on with a secured cluster"
printed=$(grep 'aws dynamodb' "${RING_HOME%/cluster}/up.out")
case $printed in *"--endpoint-url https://127.0.0.1:8000") ;; *) fail "the secured endpoint is another one" ;; esac
for command in "$printed" "$root/build/bin/ringctl scan music"; do
  env -i PATH=/usr/bin:/bin HOME="$RING_HOME" AWS_EC2_METADATA_DISABLED=true sh -c ". ~/root.env; $command" |
    grep -q Nina || fail "root.env is not enough for $command"
done
if ringctl --timeout-ms 1000 status 2> /dev/null; then fail "the secured cluster serves a client without TLS"; fi

# Nothing listens at this endpoint. The coordinator must start with the keys for S3, which are not root's.
"$root/deploy/down" > /dev/null
(export RING_BACKUP_LOCATION=s3://bucket/prefix RING_S3_ENDPOINT=http://127.0.0.1:1 AWS_ACCESS_KEY_ID=for-s3 \
  AWS_SECRET_ACCESS_KEY=for-s3; up) || fail "deploy/up does not start a secured cluster with backups in S3"
grep -qzx AWS_ACCESS_KEY_ID=for-s3 "/proc/$(cat "$RING_HOME/coordinator-0.pid")/environ" ||
  fail "the coordinator does not have the keys for S3"
echo "1 passed, 0 failed"
