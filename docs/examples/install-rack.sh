#!/bin/sh
# Usage: LPMOS_NODE=URL LPMOS_TOKEN=KEY install-rack.sh FILE FILTER IMAGE. Erases blank disks only.
set -eu
file=${1:?FILE} filter=${2:?FILTER} image=${3:?IMAGE} url=${LPMOS_NODE%/}/api/v1
api() { out=$(curl -sS --fail-with-body --oauth2-bearer "$LPMOS_TOKEN" "$@") || { printf '%s\n' "$out" >&2; exit 1; }; }
get() { printf '%s' "$out" | jq -rc --arg image "$image" --arg filter "$filter" "$1"; } # from the last answer

api "$url/machines/import" -H 'Content-Type: application/octet-stream' --data-binary "@$file"
[ "$(get .refused)" = 0 ] || { get '.rows[] | select(.problem) | "line \(.line): \(.problem)"' >&2; exit 1; }
echo 'Waiting for the machines to netboot.'
while api -G "$url/machines?limit=1" --data-urlencode "select=$filter state=expected -is:out-of-service"; [ "$(get .machines)" != '[]' ]; do sleep 1; done
api "$url/batches/plan" --json "$(get '{select: $filter, settings: {$image}}')"
get '.machines[] | [.name, .erase.serial, .problem // .contents] | @tsv'
selected=$(get '.machines | length')
api "$url/batches" --json "$(get '[.machines[] | select(.plan_hash and (.has_data | not)) | {machine_id, hostname, plan_hash}]
  | {settings: {$image}, plans: ., confirm: length}')"
while [ "$(get .state)" = running ]; do sleep 1; api "$url/batches/$(get .id)"; done
get '"batch \(.id): \(.text)"'
[ "$(get .state)" = done ] || exit 6 # a person still has to approve
[ "$(get '[.machines[] | select(.state == "up" and (.first_boot_result | . != "failed" and . != "running"))] | length')" = "$selected" ]
