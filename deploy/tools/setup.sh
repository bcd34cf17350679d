#!/bin/bash
# setup.sh STAGE...: installs the packages that packages.txt lists for the stages. Without
# root it installs the rootless substitutes, and prints the apt-get command for the rest.
# setup.sh --missing STAGE...: prints "SOURCE PACKAGES PROVIDES USER" for each unmet
# requirement. USER is a directory or a test, or "all" if the whole stage depends on it.
set -euo pipefail
. "$(dirname "$0")/common.sh"

installed() {
  case $1 in
    /*) compgen -G "$1" ;;
    */) [ -d "$bin/$1" ] ;;
    *) PATH=$bin:$bin/rootless:$PATH command -v "$1" ;;
  esac > /dev/null
}

required() {
  local source packages provides users user names stage stages=" $* "
  # These stages include the requirements of others.
  stages=${stages/ race-all / race-all race test }
  stages=${stages/ soak / soak race test }
  stages=${stages/ fuzz / fuzz test }
  stages=${stages/ soak-node / soak-node node }
  stages=${stages/ node / node kvm }
  grep -vE '^(#|rootless)' "$here/packages.txt" | while read -r source packages provides users; do
    for user in $users; do
      [[ $user == *:* ]] || user+=:all
      names=${user%:*}
      for stage in ${names//,/ }; do
        [[ $stages != *" $stage "* ]] || echo "$source $packages $provides ${user#*:}"
      done
    done
  done
}

# substitute DEBIAN_PACKAGE: prints the PACKAGES and PROVIDES of its rootless substitute, if it has one.
substitute() { awk -v name="$1" '$1 == "rootless" && $4 == name { print $2, $3 }' "$here/packages.txt"; }

substituted() {
  local packages provides
  read -r packages provides <<< "$(substitute "$1")"
  [ -n "$provides" ] && [ -e "$bin/rootless/${provides%%,*}" ]
}

missing() {
  local source packages provides dir
  required "$@" | while read -r source packages provides dir; do
    installed "$provides" || substituted "$packages" || echo "$source $packages $provides $dir"
  done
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
    "$client" create --prefix "$prefix" --yes --quiet --override-channels --channel conda-forge ${1//,/ } < /dev/null
    touch "$prefix/.complete"
  fi
  case $2 in
    */) link_into_bin "$prefix/bin" "${2%/}" ;;
    *) for name in ${2//,/ }; do link_into_bin "$prefix/bin/$name" "$name"; done ;;
  esac
}

# install_npm PACKAGE NAME/
install_npm() {
  local prefix
  prefix=$cache/npm-$(digest <<< "$1")
  [ -e "$prefix/.complete" ] || lock_cache
  if [ ! -e "$prefix/.complete" ]; then
    if ! command -v npm > /dev/null; then
      echo "Some tests require $1 from npm: install Node.js and npm."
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

if [ "${1:-}" = --missing ]; then
  missing "${@:2}"
  exit
fi
missing_debian() { missing "$@" | awk '$1 == "debian" { print $2 }' | sort -u | xargs; }

debian=$(missing_debian "$@")
if [ -n "$debian" ] && [ "$EUID" = 0 ] && command -v apt-get > /dev/null; then
  install_debian $debian
elif [ -n "$debian" ]; then
  for package in $debian; do
    read -r packages provides <<< "$(substitute "$package")"
    [ -z "$packages" ] || bin=$bin/rootless install_conda "$packages" "$provides"
  done
  debian=$(missing_debian "$@")
  [ -z "$debian" ] || printf 'Some tests require these Debian packages:\n  sudo apt-get install --no-install-recommends %s\n' "$debian"
fi
export PATH=$bin/rootless:$PATH
while read -r source packages provides; do
  "install_$source" "$packages" "$provides"
done < <(required "$@" | awk '$1 == "conda" || $1 == "npm" { print $1, $2, $3 }' | sort -u)
