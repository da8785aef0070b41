#!/bin/sh
# The image's entry point. It accepts either a command to run, or arguments for the server.
set -euf

is_command() {
  case $1 in
    '' | -* | *.conf) return 1 ;;
    */*) [ -f "$1" ] && [ -x "$1" ] ;;
    *) command -v "$1" >/dev/null ;;
  esac
}

# Valkey's image runs as user 999, with private files. Earlier releases of this one gave some volumes to user 1000.
user=999
[ "$(stat -c %u .)" != 1000 ] || user=1000
[ "$user" = 1000 ] || [ "$(umask)" != 0022 ] || umask 077

is_command "${1-}" || set -- valkey-server "$@"
case ${1##*/} in
  valkey-server | redis-server | valkey-ts) ;;
  *) exec "$@" ;;
esac

# The client gets neither the server's flags nor its user.
[ "${2-}" != cli ] || [ -f cli ] || exec "$@"

# Split into words on purpose.
set -- "$@" ${VALKEY_EXTRA_FLAGS-}
[ "$(id -u)" = 0 ] || exec "$@"

# Keep the container's supplementary groups, which may grant access to secrets.
groups=$user
for group in $(id -G); do
  [ "$group" = 0 ] || groups=$groups,$group
done
as_user="setpriv --reuid=$user --regid=$user --groups=$groups"
if ! $as_user true; then
  echo "Cannot switch to user $user. Start the container as that user: --user $user:$user" >&2
  exit 1
fi

# A failure is printed, but does not prevent startup: a file may be mounted read-only.
[ "$PWD" = / ] || find . ! -uid "$user" -exec chown --no-dereference "$user" {} + || true
exec $as_user "$@"
