#!/usr/bin/env bash
# The commands that 0.3 has added, on its files, backup and exports: commands.sh DUNLIN NODE FOLDER.
. "$(dirname "${BASH_SOURCE[0]}")/../functions.sh"

has_the_notes() {
    expect '"text":"007"' "$dunlin" get note 007
    expect '"text":"2026-12-24"' "$dunlin" get note date
    expect '"text":""' "$dunlin" get note empty
    expect '"text":"=1+2"' "$dunlin" get note formula
    expect '"text":"a,\"b\"\nü"' "$dunlin" get note lines
    expect '"text":"C:\\new\ttab"' "$dunlin" get note path
    expect "\"text\":\"'tis\"" "$dunlin" get note quote
    expect '"text":"25.000"' "$dunlin" get note thousand
    expect '"words":["w"]' "$dunlin" get note thousand
}
has_the_objects() { # FILE
    soon '[40 820]' ask "$1" meters
    soon '[17]' ask "$1" level m17
    expect '"numbers":[-2,-1,200,2]' "$dunlin" get --space papers paper shared
    has_the_notes
}
has_the_decisions_and_jobs() { # FILE
    expect '[first]' ask "$1" claim ada late
    expect '[second]' ask "$1" claim bob late
    expect '[93]' ask "$1" take o1 7
    expect '[<round4>]' ask "$1" own match round5
    expect '' test "$(ask "$1" number | tr -d '[]')" -gt 1
    expect '[cancelled]' ask "$1" cancel later
    expect '"payload":"bad"' "$dunlin" jobs mails
    expect '[working]' ask "$1" work
    soon "[<$1>]" ask "$1" ran waiting
    expect '[<c>]' ask "$1" ran done
}

cp "$here"/cluster/* "$here/backup" .
chmod 600 ./*.db*
start a.db b.db c.db
has_the_objects b.db
has_the_decisions_and_jobs c.db
expect '"link":"linked"' "$dunlin" members --json
expect '"spaces":' "$dunlin" status --quick
expect '"digest":' "$dunlin" status --digest
expect '"voters":["' "$dunlin" decisions
expect '"holders":["' "$dunlin" shards
expect '"note"' "$dunlin" ls
expect '"key":"date"' "$dunlin" ls note --objects --after 007 --limit 1
expect 11 "$dunlin" count --space meters meter m1
expect '"largest":[' "$dunlin" du note --limit 1
expect '"released":0' "$dunlin" release
expect '' "$dunlin" jobs retry mails "$("$dunlin" jobs mails | grep -oE '[0-9a-f]{32}')"
expect '' "$dunlin" erase note date
expect '' "$dunlin" drain --cancel
soon '"made":"' "$dunlin" backup later.backup
expect '"exported":' "$dunlin" export later.csv --type note --space main --format csv
stop

expect '"objects":40' "$dunlin" verify backup
expect '"exported":50' "$dunlin" export backup again.jsonl
expect '"new_cluster":false' "$dunlin" restore backup member.db --member
expect '"files":["new.db","new.db.2"]' "$dunlin" restore backup new.db --new-cluster
start new.db new.db.2
has_the_objects new.db.2
expect '' "$dunlin" jobs start
has_the_decisions_and_jobs new.db
stop

echo '{"note": {"text": "string", "words": "set<string>"},
       "guest": {"town": "indexed<string>", "paid": "indexed<double>", "came": "time"}}' >types.json
echo 0123456789abcdef-write >tokens
echo 0123456789abcdef-read >read-tokens
chmod 600 ./*tokens
"$dunlin" serve --types types.json --index guest:town,paid --sharded guests:4:1 --http 127.0.0.1:0 --token-file tokens \
    --read-token-file read-tokens --behind-tls-proxy --host api.example.org --origin https://example.org --decisions --jobs >served 2>&1 &
soon 127.0.0.1: cat served
kill $!
wait $!

start lines.db
expect '[edited x]' ask lines.db edit x 1 1 # so the space knows the type
expect '' "$dunlin" erase --space papers paper shared
soon '[0 0]' ask lines.db meters
expect '"dry_run":true' "$dunlin" import "$here/export.jsonl" --dry-run
expect '"created":50' "$dunlin" import "$here/export.jsonl"
has_the_objects lines.db
stop

start table.db
expect '"created":9' "$dunlin" import "$here/export.csv" --type note
has_the_notes
soon '[0 0]' ask table.db meters
expect '"created":1' "$dunlin" import - --space meters --type meter --format csv --columns name,level,more --key name --ignore more \
    --decimal comma --dates dmy --zone UTC <<<'m1;1.234;x'
expect '[1234]' ask table.db level m1
stop

expect 'complete' "$dunlin" completion bash
for command in purge repair 'decisions force' 'shards refound'; do expect "$command" "$dunlin" help $command; done
echo ok
