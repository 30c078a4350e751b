#!/usr/bin/env bash
# cached.sh COMPILER ARGUMENTS...: the compiler launcher of the presets. It uses ccache if that is installed.
. "${BASH_SOURCE[0]%/*}/cache.sh"
if [ -z "$cache" ] || ! command -v ccache >/dev/null; then exec "$@"; fi

export CCACHE_DIR=$cache/objects CCACHE_MAXSIZE=${DUNLIN_CACHE_SIZE:-5G}
# Paths inside the clone become relative, so that another clone finds the same results.
export CCACHE_BASEDIR=${BASH_SOURCE[0]%/tests/loop/cached.sh}
# The inputs are the files that the compiler has read. So a miss costs no extra run of the preprocessor.
export CCACHE_DEPEND=1
# Precompiled headers need these two. Do not add include_file_mtime: a header that is edited during a compilation
# would then be stored with the old result.
export CCACHE_SLOPPINESS=pch_defines,time_macros
exec ccache "$@"
