# shellcheck shell=bash
# The way in which scripts write a file that a user or a server relies on later. tests/tidy/script_writes_test.py finds
# the scripts that write in another way.

# replace_file [-m MODE] [-o OWNER] TARGET COMMAND...
#
# Replaces TARGET by the command's output, which is durable when the function succeeds. After a failure or a power cut,
# TARGET is intact, and either old or new. The mode and the owner are those of the options, or else of the old file,
# with its access control list. A symbolic link is followed. A pipe or a device cannot be replaced, and is written
# directly.
replace_file() (
  local mode='' owner='' target temporary
  while [[ $1 == -[mo] ]]; do
    if [[ $1 == -m ]]; then mode=$2; else owner=$2; fi
    shift 2
  done
  if [[ -e $1 && ! -f $1 || $1 == /dev/std* || $1 == /dev/fd/* ]]; then
    "${@:2}" >>"$1"
    return
  fi
  # `set -e` has no effect if the caller tests the result, so each step is checked.
  target=$(realpath -m -- "$1") || return
  temporary=$(mktemp -- "${target%/*}/.replace-XXXXXX") || return
  trap 'rm -f -- "$temporary"' EXIT
  "${@:2}" >"$temporary" || return
  if [[ $owner ]]; then
    chown -- "$owner" "$temporary" || return
  elif [[ -e $target ]]; then
    # Only root can give a file away, but another user can keep its group.
    chown --reference="$target" -- "$temporary" 2>/dev/null ||
      chgrp --reference="$target" -- "$temporary" 2>/dev/null || :
  fi
  if [[ $mode || ! -e $target ]]; then
    chmod -- "${mode:-$(printf %o $((0666 & ~$(umask))))}" "$temporary" || return
  elif [[ $owner || $(stat -c %g -- "$target") == "$(stat -c %g -- "$temporary")" ]]; then
    cp --attributes-only --preserve=mode -- "$target" "$temporary" || return
  else
    # The old mode must not open the file to another group.
    chmod -- "$(printf %o $((0$(stat -c %a -- "$target") & 0707)))" "$temporary" || return
  fi
  sync -- "$temporary" && mv -fT -- "$temporary" "$target" && sync -- "${target%/*}/"
)

# ignore_in_git FOLDER PATTERN...
#
# Adds the patterns that FOLDER/.gitignore lacks, because the folder may lie in any repository.
ignore_in_git() {
  local file=$1/.gitignore pattern
  for pattern in "${@:2}"; do
    grep -qsxF -e '*' -e "$pattern" -- "$file" ||
      replace_file "$file" printf '%s\n' "$(grep -s '' -- "$file"; echo "$pattern")" || return
  done
}
