#!/usr/bin/env bash
# containers: runs three containers from an image of deploy/Containerfile, with the command,
# restrictions and volumes of the pods in deploy/kubernetes/troupe.yml. They use a private network
# and a hosts file instead of DNS. Not part of ./test. Requires root and podman.
#
#   tests/install/containers.sh IMAGE
set -euo pipefail
IMAGE=${1:?usage: containers.sh IMAGE}
[ "${2:-}" = unshared ] || exec unshare --net --mount "$0" "$IMAGE" unshared
HERE=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=tests/install/steps.sh
. "$HERE/steps.sh"
MANIFEST=$HERE/../../deploy/kubernetes/troupe.yml
COMMAND=$(sed -n '/- >-/,/env:/{/- >-\|env:/!p}' "$MANIFEST" | xargs)
ENDPOINTS=$(sed -n '/TROUPE_ENDPOINTS/{n;s/.*value: //p}' "$MANIFEST")
WORK=$(mktemp -d "${TMPDIR:-/tmp}/troupe-containers.XXXXXX")
NAME=${WORK##*/}
HOST=0
exec 3>&1 >"$WORK/output" 2>&1

finish() {
  local code=$?
  set +e
  if [ "$code" -ne 0 ]; then
    podman logs --tail 20 "$NAME-0"
    show_failure
  fi
  podman rm --force --volumes --ignore "$NAME"-{0,1,2}
  umount "$WORK"/net-*
  rm -rf --one-file-system "$WORK"
}
trap finish EXIT

ctl() { podman exec "$NAME-0" troupectl "$@"; }

# The manifest's variables and Secrets, as its README creates them.
make_secrets() {
  mkdir -m 777 "$WORK/tls" "$WORK/hook"
  for pod in 0 1 2; do
    podman run --rm --pull never --network none --volume "$WORK/tls:/tls" --entrypoint troupectl \
      "$IMAGE" certificates /tls \
      "$((pod + 1))=troupe-$pod.troupe-nodes,troupe-$pod.troupe-nodes.shop.svc"
    for kind in pem key; do
      mv "$WORK/tls/node-$((pod + 1)).$kind" "$WORK/tls/troupe-$pod.$kind"
    done
    {
      sed -n 's/.*{name: \(TROUPE_.*\), value: "\?\([^"]*\)"\?}/\1=\2/p' "$MANIFEST" |
        sed "s/\$(POD)/troupe-$pod/"
      echo "TROUPE_AUTH_IDENTITY_VALUE=$NAME"
      echo "TROUPE_AUTH_TOKEN_KEY=$(printf '%032d' 0 | base64)"
    } >"$WORK/variables-$pod"
  done
}

# A pod gets a new address at each start, and its name is updated afterwards.
start() {
  local net=$WORK/net-$((++HOST)) volume=$WORK/data-$1 others
  touch "$net"
  unshare --net="$net" sh -ec "ip link add eth0 type veth peer name pod$1 netns $$
    ip address add 192.0.2.$HOST/24 dev eth0; ip link set eth0 up; ip link set lo up"
  ip link set "pod$1" master pods up
  # Simulates fsGroup, which applies at each mount.
  mkdir -p "$volume/lost+found"
  chgrp -R 10001 "$volume"
  chmod -R ug+rwX "$volume"
  find "$volume" -type d -exec chmod g+s {} +
  podman run --detach --pull never --name "$NAME-$1" --memory 1g --network "ns:$net" \
    --dns none --no-hosts --volume "$WORK/hosts:/etc/hosts:ro" --volume "$volume:/var/lib/troupe" \
    --read-only --read-only-tmpfs=false --cap-drop ALL --security-opt no-new-privileges \
    --env "POD=troupe-$1" --env NAMESPACE=shop --env "TROUPE_ENDPOINTS=$ENDPOINTS" \
    --env-file "$WORK/variables-$1" --volume "$WORK/tls:/etc/troupe/tls:ro" \
    --volume "$WORK/hook:/etc/troupe/hook:ro" --entrypoint sh "$IMAGE" -c "$COMMAND"
  others=$(grep -v "troupe-$1" "$WORK/hosts")
  printf '%s\n' "$others" "192.0.2.$HOST troupe-$1.troupe-nodes troupe-$1.troupe-nodes.shop.svc" \
    >"$WORK/hosts"
}

stop() {
  podman stop --time 30 "$NAME-$1"
  [ "$(podman wait "$NAME-$1")" -eq 0 ]
  podman logs "$NAME-$1" >>"$WORK/logs" 2>&1
  podman rm --volumes "$NAME-$1"
  ip link delete "pod$1"
}

alone() {
  podman run --detach --pull never --name "$NAME-0" --memory 1g --network none "$IMAGE" \
    --node-id 1 --members 1=127.0.0.1:7101 --http 127.0.0.1:8101
  soon ctl kv put a b
  podman exec "$NAME-0" test -s /etc/ssl/certs/ca-certificates.crt
  podman restart "$NAME-0"
  soon ctl kv get a
  podman logs "$NAME-0" >>"$WORK/logs" 2>&1
  podman rm --force --volumes "$NAME-0"
}

form() {
  ip link add pods up type bridge
  echo 127.0.0.1 localhost >"$WORK/hosts"
  make_secrets
  for pod in 0 1 2; do start "$pod"; done
  soon podman exec --env TROUPE_PASSWORD=secret "$NAME-0" troupectl user first-admin
  podman exec --env TROUPE_PASSWORD=secret "$NAME-0" troupectl login nacos >"$WORK/hook/token"
  soon ctl status --check
  ctl kv put greeting hello
}

replace() {
  for pod in "$@"; do stop "$pod"; done
  for pod in "$@"; do start "$pod"; done
  soon ctl status --check
  [ "$(ctl kv get greeting)" = hello ]
}

back_up() {
  ctl backup - >"$WORK/backup"
  ctl kv put greeting later
  podman exec --interactive --env TROUPE_PASSWORD=secret "$NAME-0" \
    troupectl restore --user nacos --replace - <"$WORK/backup"
  [ "$(ctl kv get greeting)" = hello ]
}

end() {
  for pod in 0 1 2; do stop "$pod"; done
  [ -s "$WORK/logs" ]
  if grep 'is a copy' "$WORK/logs"; then return 1; fi
}

step "the image runs a node, and keeps its data over a restart" alone
step "three pods form a cluster" form
step "doctor finds no problem" soon ctl doctor
step "a pod restarts at a new address" replace 1
step "all pods restart at new addresses" replace 0 1 2
step "a backup is streamed out of a pod and restored" back_up
step "all pods stop cleanly, and none reports its volume as a copy" end
