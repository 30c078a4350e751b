# Installs what the JavaScript tests and linters need, into build/. Sourced in the top folder.

has_node() { command -v npm >/dev/null && node -e 'process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)' 2>/dev/null; }

# Installs the development packages of js/package.json into build/js. Tests may call this at the same time.
install_npm_packages() (
    mkdir -p build/js && cd build/js || exit
    exec 9>lock && flock 9
    if cmp -s ../../js/package.json installed.json; then exit 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then
        echo "Please install, in build/js, the packages of js/package.json. Then copy that file to build/js/installed.json."
        exit 1
    fi
    cp ../../js/package.json . && npm install --no-package-lock --no-audit --no-fund --ignore-scripts --loglevel=error &&
        cp package.json installed.json
)

# Extracts only the program into build/tools. Installing its package would start a server.
install_nginx() (
    mkdir -p build/tools && cd build/tools || exit
    exec 9>nginx.lock && flock 9
    if [ -x nginx ] || command -v nginx >/dev/null; then exit 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ] || ! command -v apt-get >/dev/null; then exit 1; fi
    { apt-get download -qq nginx || { apt-get update -qq && apt-get download -qq nginx; }; } &&
        dpkg-deb --fsys-tarfile nginx_*.deb | tar x --strip-components=3 ./usr/sbin/nginx && rm nginx_*.deb
)
