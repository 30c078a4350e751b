#!/usr/bin/env bash
# A cluster that never switched its commits, and was killed with an unfinished one: unswitched.sh DUNLIN NODE FOLDER
. "$(dirname "${BASH_SOURCE[0]}")/../functions.sh"
node=${node%/*}/../0.5/node
export DUNLIN_ARCHIVE_KEY_FILE=archive.key

# The first start also finds the archive that the cluster has written.
unpack unswitched
DUNLIN_ARCHIVE=file://$PWD/archive start a.db b.db c.db
for file in c.db b.db a.db; do soon '[1040 160]' ask $file money; done
soon '' exports shown/cluster.jsonl "${address[c.db]}"
expect '[dunlin.node.taken]' ask c.db arrive other EVE@example.org 0
expect '[870]' ask c.db pay eve till8 10
soon '"coins":110' "$dunlin" export "file://$PWD/archive" -
stop
start a.db b.db c.db
expect '[860]' ask a.db pay eve till8 10
for file in a.db b.db c.db; do soon '[1020 180]' ask $file money; done
expect '' "$dunlin" verify --cluster
stop

unpack unswitched
expect '' exports shown/archive.jsonl "file://$PWD/archive"
expect '' "$dunlin" restore "file://$PWD/archive" from-archive.db
goes_on from-archive.db eve 980

expect '' exports shown/backup.jsonl backup
expect '' "$dunlin" restore backup from-backup.db --new-cluster
goes_on from-backup.db eve 996
echo ok
