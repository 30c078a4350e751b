#!/usr/bin/env bash
# Changes the file of format 5, and runs the checks of calls.hpp: commands.sh DUNLIN NODE FOLDER.
. "$(dirname "${BASH_SOURCE[0]}")/../functions.sh"

cp "$here"/data.db* .
chmod 600 data.db*
expect '"item"' "$dunlin" verify data.db
start data.db
expect '[done]' ask data.db edit later
expect '[done]' ask data.db fill 4990 5010
stop
start data.db
expect 'ada/later.saved=later.saved für later.saved' ask data.db report
expect 'ada/later.saved=do later.saved' ask data.db report
expect '"late":909' ask data.db report
expect 4509 "$dunlin" count --space items item
stop

start empty.db
expect '[done]' ask empty.db calls
stop
echo ok
