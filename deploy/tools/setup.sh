#!/bin/bash
# setup.sh STAGE...: installs the packages that packages.txt lists for the stages. Without root, it prints the
# apt-get command for the missing Debian packages. A test fails if its program is missing.
set -euo pipefail
. "$(dirname "$0")/common.sh"

installed() {
  case $1 in
    /*) compgen -G "$1" ;;
    *) command -v "$1" ;;
  esac > /dev/null
}

# required STAGE...: prints the SOURCE, PACKAGES and PROVIDES of each row that the stages require.
required() {
  local source packages provides users user stages=" $* "
  # These stages include the requirements of others.
  stages=${stages/ timed / soak }
  stages=${stages/ timed-node / soak-node }
  stages=${stages/ harnesses / verify }
  stages=${stages/ soak-race / race }
  stages=${stages/ race / race verify }
  stages=${stages/ soak / soak verify }
  stages=${stages/ verify / verify test }
  stages=${stages/ soak-node / soak-node node }
  stages=${stages/ node / node kvm }
  grep -v '^#' "$here/packages.txt" | while read -r source packages provides users; do
    for user in $users; do
      [[ $stages != *" $user "* ]] || echo "$source $packages $provides"
    done
  done | sort -u
}

missing_debian() {
  local source packages provides
  required "$@" | while read -r source packages provides; do
    [ "$source" != debian ] || installed "$provides" || echo "$packages"
  done | xargs
}

install_debian() (
  echo "installing $* ..."
  # The tests run their own servers, so do not start services or create a default database.
  if [ ! -e /usr/sbin/policy-rc.d ]; then
    trap 'rm -f /usr/sbin/policy-rc.d' EXIT
    printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
    chmod +x /usr/sbin/policy-rc.d
  fi
  if [[ " $* " == *" postgresql "* ]] && [ ! -e /etc/postgresql-common/createcluster.conf ]; then
    mkdir -p /etc/postgresql-common
    echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf
  fi
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"
)

# install_conda PACKAGES PROVIDES
install_conda() {
  local client prefix name
  prefix=$cache/conda-$(digest <<< "$1")
  [ -e "$prefix/.complete" ] || lock_cache
  if [ ! -e "$prefix/.complete" ]; then
    if ! client=$(conda_client); then
      echo "Some tests require $1 from conda-forge: install micromamba, mamba or conda."
      return
    fi
    echo "installing $1 from conda-forge ..."
    rm -rf "$prefix"
    # With --quiet, micromamba does not even print its errors.
    if ! "$client" create --prefix "$prefix" --yes --override-channels --channel conda-forge ${1//,/ } < /dev/null > "$work/log" 2>&1; then
      tail -n 20 "$work/log" >&2
      echo "installing $1 failed; the download needs access to conda-forge (conda.anaconda.org)" >&2
      exit 1
    fi
    touch "$prefix/.complete"
  fi
  case $2 in
    */) link_into_bin "$prefix/bin" "${2%/}" ;;
    *) for name in ${2//,/ }; do link_into_bin "$prefix/bin/$name" "$name"; done ;;
  esac
}

# install_npm PACKAGE NAME/
install_npm() {
  local prefix PATH=$bin:$PATH
  prefix=$cache/npm-$(digest <<< "$1")
  [ -e "$prefix/.complete" ] || lock_cache
  if [ ! -e "$prefix/.complete" ]; then
    if ! command -v npm > /dev/null; then
      echo "Some tests require $1 from npm: install Node.js 26 and npm."
      return
    fi
    echo "installing $1 from npm ..."
    rm -rf "$prefix"
    mkdir -p "$prefix"
    npm install --prefix "$prefix" --ignore-scripts --no-audit --no-fund --loglevel error "$1" < /dev/null
    touch "$prefix/.complete"
  fi
  link_into_bin "$prefix/node_modules/${2%/}" "${2%/}"
}

debian=$(missing_debian "$@")
if [ -n "$debian" ] && [ "$EUID" = 0 ] && command -v apt-get > /dev/null; then
  install_debian $debian
elif [ -n "$debian" ]; then
  printf 'Some tests require these Debian packages:\n  sudo apt-get install --no-install-recommends %s\n' "$debian"
fi
while read -r source packages provides; do
  "install_$source" "$packages" "$provides"
done < <(required "$@" | grep -v '^debian ')
