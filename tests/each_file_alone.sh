#!/usr/bin/env bash
# each_file_alone.sh COMPILER INCLUDE FOLDER...: compiles each source in these folders by itself. A unity build hides a
# missing include, because the files of a batch see each other's. INCLUDE is the include folder of a build.
#
# To save time, a file gets a precompiled header, but only one that it includes anyway.
set -euo pipefail
cd "$(dirname "$0")/.."
compile=("$1" -std=c++20 -DBOOST_ASIO_SEPARATE_COMPILATION '-DDUNLIN_RELEASE=""' -I"$2")
folder=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-alone-XXXXXX")
trap 'rm -rf "$folder"' EXIT
status=0

for file in $(find "${@:3}" -name '*.cpp' | sort); do
    included=$("${compile[@]}" -MM "$file")
    ahead=()
    for header in lib/space/space_body.hpp lib/space/context/space_context.hpp lib/call/waiting.hpp net/system/seams.hpp; do
        name=${header##*/}
        [[ $included = *"/$name"* ]] || continue
        if [ ! -e "$folder/$name" ]; then
            echo "#include \"$PWD/$header\"" >"$folder/$name"
            "${compile[@]}" -x c++-header "$folder/$name" -o "$folder/$name.gch"
        fi
        ahead=(-include "$folder/$name")
        break
    done
    "${compile[@]}" ${ahead[@]+"${ahead[@]}"} -fsyntax-only "$file" || status=1
done
exit $status
