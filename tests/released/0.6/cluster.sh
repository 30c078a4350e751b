#!/usr/bin/env bash
# A cluster that has switched its commits, and was killed with a backlog; its backup and export: cluster.sh DUNLIN NODE FOLDER
. "$(dirname "${BASH_SOURCE[0]}")/../functions.sh"
node=${node%/*}/../0.5/node
export DUNLIN_ARCHIVE_KEY_FILE=archive.key

unpack cluster
DUNLIN_ARCHIVE=file://$PWD/archive start a.db b.db c.db
for file in c.db b.db a.db; do soon '[1040 210]' ask $file money; done
soon '' exports shown/cluster.jsonl "${address[c.db]}"
expect '[dunlin.node.taken]' ask c.db book other tent 6 bob
expect '[30]' ask c.db pay fay till9 10
soon '"key":"till9","value":{"coins":20' "$dunlin" export "file://$PWD/archive" -
stop
start a.db b.db c.db
expect '[20]' ask a.db pay fay till9 10
for file in a.db b.db c.db; do soon '[1020 230]' ask $file money; done
expect '' "$dunlin" verify --cluster
stop

# The log of the archive has batches from before and after the switch.
unpack cluster
expect '' "$dunlin" verify "file://$PWD/archive"
expect '' exports shown/archive.jsonl "file://$PWD/archive"
expect '' exports shown/archive-before.jsonl "file://$PWD/archive" --at 2027-01-08T15:09:38Z
expect '' "$dunlin" restore "file://$PWD/archive" from-archive.db
goes_on from-archive.db fay 50

expect '' exports "$here/export.jsonl" "$here/backup"
expect '' "$dunlin" restore "$here/backup" from-backup.db --new-cluster
goes_on from-backup.db fay 50

start imported.db
soon '[0 0]' ask imported.db meters
soon '[0 0]' ask imported.db money
expect '[<>]' ask imported.db kept annex
expect '"created":' "$dunlin" import "$here/export.jsonl"
soon '' exports "$here/export.jsonl" "$DUNLIN_ADDRESS"
stop
echo ok
