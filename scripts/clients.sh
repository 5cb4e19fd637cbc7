# shellcheck shell=bash
# clients.sh: tests the public Nacos clients, and generated clients. Sourced by test, after test.sh.

# The Go client needs 1.21; Debian 12 has 1.19.
has_go() { go version 2>/dev/null | grep -qE 'go(1\.(2[1-9]|[3-9][0-9])|[2-9])'; }

# backported_go: puts Go from Debian's backports on the PATH. It is unpacked under build/, so the
# machine's apt sources do not change.
backported_go() {
  local where=$TROUPE_ROOT/build/go version=1.23 mirror
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$where/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$where/lists" -o "Dir::Cache=$where" -o "APT::Sandbox::User=$(id -un)")
  if [ ! -d "$where/usr" ]; then
    # shellcheck disable=SC2016  # a field of apt
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Release: bookworm' |
      grep -m 1 -E '/debian(\.list)?/$') || return
    say "unpacking Go $version from Debian's backports"
    rm -rf "$where" && mkdir -p "$where/lists/partial"
    echo "deb $mirror bookworm-backports main" >"$where/sources.list"
    (cd "$where" && "${apt[@]}" update && "${apt[@]}" download "golang-$version"-{go,src} &&
      dpkg -x ./*-go_*.deb new && dpkg -x ./*-src_*.deb new && mv new/usr . && rm ./*.deb) || return
  fi
  export GOROOT=$where/usr/lib/go-$version
  PATH=$GOROOT/bin:$PATH
}

# unpack_nginx: into build/nginx, because installing the package would start a server on port 80.
unpack_nginx() {
  local where=$TROUPE_ROOT/build/nginx
  [ ! -d "$where/usr" ] || return 0
  say "unpacking nginx"
  rm -rf "$where" && mkdir -p "$where"
  as_root apt-get update -qq
  (cd "$where" && apt-get download -qq nginx libnginx-mod-stream && dpkg -x ./nginx_*.deb new &&
    dpkg -x ./libnginx-*.deb new && mv new/usr . && rm -r ./*.deb new)
}

install_client_toolchains() {
  install_packages_for npm packages-npm.txt
  command -v javac >/dev/null || install_packages packages-clients.txt default-jdk-headless
  command -v mvn >/dev/null || install_packages packages-clients.txt maven
  has_go || backported_go || install_packages packages-clients.txt golang-go
  unpack_nginx || say "nginx is not available"
}

# test_clients [[--except] NAME…]: all clients, or those whose names start with a NAME.
test_clients() {
  local apps=()
  install_packages packages-clients.txt python3-venv openssl
  if [[ $# -ne 1 || $1 != python* ]]; then
    install_client_toolchains
    apps=(shop echo_app)
  fi
  build_with_server "${apps[@]}" && count_runner python3 tests/clients/run_clients.py "$@"
}
