#!/usr/bin/env bash
# each_file_alone.sh INCLUDE FOLDER...: compiles each source in these folders by itself. A unity build hides a
# missing include, because the files of a batch see each other's. INCLUDE is the include folder of a build.
#
# To save time, a file gets a precompiled header, but only one that it includes anyway. The compiler is clang, which
# comes with clang-tidy: g++ would instantiate the templates of that header again for each file.
set -euo pipefail
cd "$(dirname "$0")/.."
compile=(clang++-19 -w -std=c++20 -DBOOST_ASIO_SEPARATE_COMPILATION '-DDUNLIN_RELEASE=""' -I"$1")
folder=$(mktemp -d "${TMPDIR:-/tmp}/dunlin-alone-XXXXXX")
trap 'rm -rf "$folder"' EXIT
status=0
headers=(tests/sim/cluster_fixture.hpp tests/lib/real_space.hpp lib/node/node_body.hpp lib/node/context/node_context.hpp
    lib/space/space_body.hpp lib/space/context/space_context.hpp lib/dunlin.hpp lib/call/waiting.hpp net/system/seams.hpp crdt/type/type_ops.hpp)

for file in $(find "${@:2}" -name '*.cpp' ! -path '*/compile_errors/*' ! -path '*/points/*' | sort); do
    included=$("${compile[@]}" -nostdinc -MG -MM "$file")
    ahead=()
    for header in "${headers[@]}"; do
        name=${header##*/}
        [[ $included = *"/$name"* ]] || continue
        if [ ! -e "$folder/$name" ]; then
            echo "#include \"$PWD/$header\"" >"$folder/$name"
            "${compile[@]}" -fpch-instantiate-templates -x c++-header "$folder/$name" -o "$folder/$name.pch"
        fi
        ahead=(-include-pch "$folder/$name.pch")
        break
    done
    "${compile[@]}" ${ahead[@]+"${ahead[@]}"} -fsyntax-only "$file" || status=1
done
exit $status
