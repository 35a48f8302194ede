#!/bin/sh
# Installs Debian packages that tests need, without starting their services on default ports.
# Exits with 3 if it cannot install: not root, no apt-get or flock, or disabled by LOCKED_NO_APT=1.
# Without arguments, it only checks that.
set -eu
[ "${LOCKED_NO_APT:-}" != 1 ] && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null && command -v flock >/dev/null || exit 3
[ $# -gt 0 ] || exit 0

# Test runs may overlap, but only one apt-get can run at a time.
exec 9>/var/lock/nestjs-locked-apt
flock 9

policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  trap 'rm -f "$policy"' EXIT
  trap 'exit 130' INT TERM
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod 755 "$policy"
fi

echo "Installing $* with apt-get, without starting services. Set LOCKED_NO_APT=1 to disable this." >&2
export DEBIAN_FRONTEND=noninteractive
quiet() { apt-get -qq -o Dpkg::Use-Pty=0 "$@" >/dev/null; }
quiet install -y --no-install-recommends "$@" 2>/dev/null || { quiet update && quiet install -y --no-install-recommends "$@"; }
