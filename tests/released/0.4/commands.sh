#!/usr/bin/env bash
# The commands that 0.4 has added, on its files, backup and export: commands.sh DUNLIN NODE FOLDER.
. "$(dirname "${BASH_SOURCE[0]}")/../functions.sh"

has_the_blog() { # FILE
    soon '[<s2=-0.5 s3=2 s1=12.5>]' ask "$1" stories all
    expect '[all=3]' ask "$1" tagged
    expect '[ada en]' ask "$1" author ada@example.com
    expect '"body":"by bob"' "$dunlin" get story s3
    expect '[dunlin.node.not_found]' ask "$1" author gone@example.org
    soon '[10 55]' ask "$1" meters
}
keeps_the_rules() { # FILE
    soon '[dunlin.node.taken]' ask "$1" sign other ada@example.com
    soon '[saved]' ask "$1" sign second ada@example.org
    soon '[saved]' ask "$1" sign gone gone@example.org
    expect '[saved]' ask "$1" leave ada
    soon '[<s3=2>]' ask "$1" stories all
    soon '[saved]' ask "$1" sign third ada@example.com
}

cp "$here"/cluster/* "$here/backup" .
chmod 600 ./*.db*
expect '"exported":' "$dunlin" export a.db stopped.jsonl --space main
expect '"story"' "$dunlin" verify a.db
start a.db b.db c.db
expect 'tags,price' "$dunlin" indexes # before any query has built it
expect '"key":"s1"' "$dunlin" query story tags=all --order price --descending --limit 1 --objects
for file in a.db b.db c.db; do has_the_blog $file; done
expect '"all"' "$dunlin" query story --count-by tags
expect 2 "$dunlin" query story price__gt=0 --count --scan
expect 3 "$dunlin" query story year__isnull --count --build
expect '' "$dunlin" indexes drop story tags,price
keeps_the_rules c.db
expect '[working]' ask b.db work
soon '[<b.db>]' ask b.db ran waiting
soon '' "$dunlin" health
expect '"meter"' "$dunlin" schema --cluster
expect meters "$dunlin" shards list
expect '' "$dunlin" shards copies meters default
expect '[edited x]' ask a.db edit x 1 1
expect '' "$dunlin" copy paper --from papers --to main --replace --prune
expect '<x.0>' "$dunlin" get paper shared
expect '' "$dunlin" leave "${address[c.db]}" --timeout 120
soon '[10 55]' ask a.db meters
stop

expect '"new_cluster":true' "$dunlin" restore backup new.db --new-cluster
start new.db new.db.2
has_the_blog new.db.2
keeps_the_rules new.db
stop

start lines.db
soon '[0 0]' ask lines.db meters
expect '"created":16' "$dunlin" import "$here/export.jsonl"
has_the_blog lines.db
keeps_the_rules lines.db
stop

for command in 'shards drop' 'shards restore' 'shards adopt'; do expect "$command" "$dunlin" help $command; done
expect --cancel "$dunlin" help purge
echo ok
