# What `./run tests python`, `hosts` and `drawn` do; sourced by ./run. They install the package in build/python, and test it there.
# The package links the libraries of build/quick. With the argument `whole`, pip compiles them, as it does for users.
. tests/python/environment.sh

built quick dunlin python_peer
install_test_packages
check 'pip install' install_package "${2:-}"
check 'pip has brought the command' env PATH=/nowhere "$environment/bin/dunlin" --version
if [ "$1" = drawn ]; then
    DUNLIN_SEED=${DUNLIN_SEED:-$(date +%s)000} DUNLIN_DRAWN_SECONDS=${DUNLIN_DRAWN_SECONDS:-600} \
        run_pytest drawn tests/python/test_drawn_classes.py --capture=no # shows each seed
    return
fi
if [ "$1" = hosts ]; then
    check 'the hosts are installed' install_hosts
    run_pytest hosts tests/python/hosts
    DUNLIN_SEED=2 DUNLIN_KILL_SECONDS=30 run_pytest kills tests/python/test_kills.py
    built quick "${routine_targets[@]}"
    check 'a short routine' "${routine[@]}" --seconds 40 --seed 1 --only leave rolling_restart fewer_workers reload script
    return
fi
check 'SeaweedFS is installed' install_s3_server
check 'mypy --strict' "$environment/bin/mypy" --strict --cache-dir "$environment/cache" python/dunlin python/_dunlin_command examples/python/pages.py examples/python/conduit/*.py
run_pytest python tests/python --ignore tests/python/hosts --ignore tests/python/test_upgrades.py \
    --numprocesses $((jobs + jobs / 2)) --dist loadfile # many tests wait
