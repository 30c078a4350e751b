# What `./run tests newest` does; sourced by ./run. It installs the newest g++, Boost, CLI11, CMake and Python of conda-forge in
# build/newest. It builds dunlin with them, and runs the tutorial's programs, the gateway, the tool and the wheel.
# To get newer versions, delete build/newest.
newest=$top/build/newest

install_from_conda_forge() { # FOLDER PACKAGES...
    local folder=$newest/$1
    shift
    if [ "$(cat "$folder/installed" 2>/dev/null)" = "$*" ]; then return 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then die "Please install from conda-forge, in $folder: $*"; fi
    command -v micromamba >/dev/null || die "Please install micromamba. It fetches the toolchain from conda-forge."
    say "Installing $* in $folder"
    rm -rf "$folder" "$newest"/{tests,dunlin}
    micromamba create -y -q -p "$folder" --override-channels -c conda-forge "$@"
    echo "$*" >"$folder/installed"
}

configures_without_warnings() { # FOLDER ARGUMENTS...
    local log=$newest/$1.log
    cmake -B "$newest/$1" "${@:2}" >"$log" 2>&1 && ! grep -q 'CMake.* Warning' "$log" || { cat "$log" && false; }
}

# Without optimisation, to save time.
install_dunlin() {
    rm -rf "$newest/prefix"
    configures_without_warnings dunlin -DDUNLIN_TESTS=OFF -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0 \
        -DCMAKE_INSTALL_LIBDIR=lib -DCMAKE_INSTALL_PREFIX="$newest/prefix" &&
        cmake --build "$newest/dunlin" -j "$jobs" -- -k 0 &&
        cmake --install "$newest/dunlin" >/dev/null
}

install_from_conda_forge python python
install_from_conda_forge tools gxx cmake ninja pkg-config libboost-devel libsodium libsqlite zstd libabseil openssl cli11 gtest benchmark

# The wheel is built with the system's compiler, as `./run wheel` does for users.
check "the wheel works on $("$newest/python/bin/python" --version)" bash tests/consumers/packages.sh wheel "$newest/python/bin/python"

export PATH=$newest/tools/bin:$PATH CXX=$newest/tools/bin/g++ CMAKE_PREFIX_PATH=$newest/tools CMAKE_GENERATOR=Ninja
summary+=("$(ls "$newest/tools/conda-meta" | sed -nE 's/^(gxx|libboost|cli11|cmake)-([0-9.]+)-.*/\1 \2/p' | xargs)")

check 'CMake configures the tests without a warning' configures_without_warnings tests
check 'dunlin builds and installs' install_dunlin
if [ -d "$newest/prefix" ]; then
    check "the tutorial's programs run" bash tests/consumers/link.sh readme "$newest/prefix"
    check 'the gateway answers as its page says' bash tests/consumers/link.sh gateway "$newest/prefix"
    check 'the tool works' bash tests/consumers/link.sh tool "$newest/prefix"
    check 'a program with another Boost is refused' bash tests/consumers/link.sh boost "$newest/prefix"
fi
