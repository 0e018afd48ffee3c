# shellcheck shell=bash disable=SC2154
# Clients that run throughout a scenario: a writer, and an anonymous caller per member. Source this after containers.sh, and set:
#   endpoints   an array of client URLs that stay valid when containers are replaced
#   password    root's password
#   ca          the CA file, if the URLs are https

# The ordinary build spends much of etcdctl's default timeouts in the JIT.
patience=()
[[ ! -e $ETCD_PROGRAMS/etcdctl.dll ]] || patience=(--dial-timeout 30s --command-timeout 30s)

# ctl_at ENDPOINTS ARGUMENT...: etcdctl as root.
ctl_at() { etcdctl --endpoints "$1" --user root --password "$password" ${ca:+--cacert "$ca"} "${patience[@]}" "${@:2}"; }

ctl() { ctl_at "$(IFS=,; echo "${endpoints[*]}")" "$@"; }

write_keys() {
  local n=0 response
  until [[ -e $work/stop ]]; do
    n=$((n + 1))
    if response=$(ctl put "written/$n" "$n" -w json 2>>"$work/writer.log") && [[ $response =~ \"revision\":([0-9]+) ]]; then
      echo "written/$n $n ${BASH_REMATCH[1]}" >>"$work/acknowledged"
    else
      sleep 0.1
    fi
  done
}

# The read is serializable, so even a member without a leader could serve it.
call_anonymously() {
  until [[ -e $work/stop ]]; do
    curl -s -m 2 --rate 20/s ${ca:+--cacert "$ca"} -w ' status=%{http_code}\n' -d '{"key":"eA==","serializable":true}' \
      "$1/v3/kv/{range,put,range,put,range,put,range,put,range,put}" || true
  done >>"$work/anonymous"
}

# start_clients [URL...]: call it before the first member starts. The URLs are those of members that join later.
start_clients() {
  local endpoint
  rm -f "$work/stop"
  : >"$work/acknowledged"
  : >"$work/anonymous"
  : >"$work/given-up"
  write_keys &
  clients=($!)
  for endpoint in "${endpoints[@]}" "$@"; do
    call_anonymously "$endpoint" &
    clients+=($!)
  done
}

acknowledged() { wc -l <"$work/acknowledged"; }

has_acknowledged() { (($(acknowledged) >= $1)); }

has_voters() { ctl member list -w json | jq -e --argjson n "$1" '.members | length == $n and all(.name and (.isLearner | not))'; }

member_id() { ctl member list | grep ", $1," | cut -d , -f 1; }

# is_replaced NAME OLD_ID: a member that lost its data must not vote under its old id.
is_replaced() { member_id "$1" | grep -qvx "$2"; }

read_keys() { ctl_at "$1" get --prefix written/ | paste -d ' ' - - | sort >"$work/stored"; }

# give_up_after REVISION: the later writes so far had reached only volumes that are lost.
give_up_after() { awk -v last="$1" '$3 > last' "$work/acknowledged" >>"$work/given-up"; }

# was_recovered TIMES: each recovery adds a billion to the revision.
was_recovered() { ctl get key -w json | jq -e --argjson n "$1" '(.header.revision / 1e9 | floor) == $n'; }

check_history() {
  local endpoint lost
  grep -vxFf "$work/given-up" "$work/acknowledged" | cut -d ' ' -f 1,2 | sort >"$work/expected"
  for endpoint in "${endpoints[@]}"; do
    eventually read_keys "$endpoint"
    lost=$(comm -23 "$work/expected" "$work/stored")
    [[ -z $lost ]] || fail "$endpoint lost acknowledged writes: $lost"
  done
  ! grep -m 3 status=200 "$work/anonymous" || fail "an anonymous call was served"
}

# The cluster has one voter per endpoint and accepts writes, every member has every acknowledged write, and no anonymous call was served.
check_cluster() {
  eventually has_voters "${#endpoints[@]}"
  eventually has_acknowledged $(($(acknowledged) + 10))
  check_history
}

stop_clients() {
  local refused
  touch "$work/stop"
  wait "${clients[@]}"
  check_history
  refused=$(grep -c 'user name is empty' "$work/anonymous") || fail "no anonymous call reached a member"
  step "$(acknowledged) acknowledged writes, $(wc -l <"$work/given-up") only on lost volumes, no other lost; $refused anonymous calls refused, none served"
}

# refuses_peer HOST [CURL_OPTION...]: the peer port is open, but ends the connection during or right after the TLS handshake.
refuses_peer() { refuses '^curl: \((35|52|55|56)\)' curl -sSk --http1.1 -m 30 "${@:2}" "https://$1:2380/members"; }
