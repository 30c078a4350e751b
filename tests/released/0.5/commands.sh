#!/usr/bin/env bash
# The commands that 0.5 has added, on its files, backup and export: commands.sh DUNLIN NODE FOLDER.
. "$(dirname "${BASH_SOURCE[0]}")/../functions.sh"

has_the_hotel() { # FILE
    soon '[165 35]' ask "$1" money
    soon '[ada 70]' ask "$1" guest ADA@example.org
    expect '[dunlin.node.not_found]' ask "$1" guest gone@example.org
    expect '[<b1 b2>]' ask "$1" bookings
    soon '[<hut r1 bar>]' ask "$1" search ada
    expect '[<hut tent>]' ask "$1" search STRASSE
    soon '[<bob>]' ask "$1" reviewer r2
    soon '[<>]' ask "$1" reviewer r3
    soon '[<in a named space>]' ask "$1" kept annex
    soon '[10 55]' ask "$1" meters
    expect '"pin":"(secret)"' "$dunlin" get guest ada
}
keeps_the_constraints() { # FILE
    soon '[dunlin.node.taken]' ask "$1" arrive other ada@EXAMPLE.org 0
    expect '[dunlin.node.taken]' ask "$1" book other hut 1 bob
    soon '[dunlin.node.taken]' ask "$1" review other bob 3
    expect '[dunlin.node.is_protected]' ask "$1" demolish hut
    expect '[dunlin.crdt.invalid_value]' ask "$1" pay ada bar 71
    expect '[done]' ask "$1" arrive gone gone@example.org 0
    expect '[done]' ask "$1" book again tent 2 bob
    expect '[90]' ask "$1" pay bob bar 5
    expect '[done]' ask "$1" depart ada
    expect '[done]' ask "$1" demolish hut
    expect '[90 40]' ask "$1" money
    soon '[<>]' ask "$1" reviewer r1
    soon '[<r1 bar>]' ask "$1" search ada
}

cp "$here"/cluster/* "$here/backup" "$here/site.sqlite" .
chmod 600 ./*.db*
expect '"booking"' "$dunlin" verify c.db
expect '"exported":' "$dunlin" export backup report.sqlite --format sqlite
expect 'SQLite format 3' head -c 15 report.sqlite
start a.db b.db c.db
expect title "$dunlin" indexes # before any query has built it
for file in a.db b.db c.db; do has_the_hotel $file; done
expect '"tent"' "$dunlin" query cabin title__search=bo
expect '"b2"' "$dunlin" query booking --filter '{"or":[{"by":"bob"},{"by":"eve"}],"not":{"night":9}}'
expect '"b2"' "$dunlin" query booking --order night,-place --limit 1 --scan
expect '"sum":95' "$dunlin" query guest --aggregate credit --by email --scan
expect '"index":"by"' "$dunlin" query booking by=ada --explain
expect '' "$dunlin" verify --cluster --free-values
expect '' "$dunlin" transactional guest
keeps_the_constraints c.db
expect '[working]' ask b.db work
soon '[<b.db>]' ask b.db ran spa
expect '' "$dunlin" set guest bob credit set 91
soon '[bob 91]' ask c.db guest bob@example.org
stop

expect '"new_cluster":true' "$dunlin" restore backup new.db --new-cluster
start new.db new.db.2
has_the_hotel new.db.2
keeps_the_constraints new.db
stop

start lines.db
soon '[0 0]' ask lines.db meters
soon '[0 0]' ask lines.db money
expect '[<>]' ask lines.db kept annex
expect '"created":' "$dunlin" import "$here/export.jsonl"
has_the_hotel lines.db
keeps_the_constraints lines.db
expect '' "$dunlin" import site.sqlite --as rooms=cabin --as rooms.name=title --ignore log
expect '[<7>]' ask lines.db search lighthouse
stop

expect OTHER "$dunlin" help join
expect --show "$dunlin" help serve
for option in --unchecked --durations; do expect $option "$dunlin" help import; done
echo ok
