# shellcheck shell=bash
# Sourced by deploy/up and deploy/down: finds the processes of the cluster in RING_HOME.

# is_running HOME NAME: succeeds if NAME's pid file names that process of that cluster.
# A pid file outlives a crash or a reboot, and its number may then belong to any process. A zombie has no working
# directory, so it does not count either.
is_running() {
  local home=$1 name=$2 pid
  [[ -f $home/$name.pid ]] || return 1
  pid=$(<"$home/$name.pid")
  [[ $pid =~ ^[0-9]+$ && /proc/$pid/cwd -ef $home ]] || return 1
  grep -qszx -- --data "/proc/$pid/cmdline" && grep -qsz -- "/$name\$" "/proc/$pid/cmdline"
}

# has_ended PID: succeeds once the process has released its ports and file locks, even if nobody has reaped it.
has_ended() {
  local status
  status=$(cat "/proc/$1/status" 2>/dev/null) || return 0
  [[ $status == *$'State:\tZ'* && $status == *$'Threads:\t1\n'* ]]
}

# is_listened_on PORT: succeeds if any process listens on this TCP port, on any address.
is_listened_on() {
  grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6
}
