# shellcheck shell=bash
# clients.sh: tests the public Nacos clients, and generated clients. Sourced by test, after test.sh.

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

# test_clients [[--except] NAME…]: all clients, or those whose names start with a NAME.
test_clients() {
  local apps=()
  install_packages packages-clients.txt
  if [[ $# -ne 1 || $1 != python* ]]; then
    unpack_nginx || say "nginx is not available"
    apps=(shop echo_app)
  fi
  build_with_server "${apps[@]}" && count_runner python3 tests/clients/run_clients.py "$@"
}
