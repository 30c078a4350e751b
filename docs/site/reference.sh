# What `./run docs` does; sourced by ./run. It builds the manual and the references as one site, in build/docs.
# It fails for a dead link, a page that mkdocs.yml does not list, or a public function in lib/ without a description.
site=build/site
wanted=docs/site/requirements.txt
worker=iframe-worker@1.0.4

install_site_tools() {
    if ! command -v doxygen >/dev/null && command -v apt-get >/dev/null; then install_missing absent doxygen; fi
    command -v doxygen >/dev/null || die "Please install doxygen."
    if [ "$(cat $site/tools/installed 2>/dev/null)" = "$(cat $wanted)$worker" ]; then return 0; fi
    if [ -n "${DUNLIN_NO_INSTALL:-}" ]; then die "./run docs must install $wanted and $worker. Unset DUNLIN_NO_INSTALL."; fi
    command -v npm >/dev/null || die "Please install npm. It fetches $worker, which the search of the site needs."
    ensure_python python3
    say "Installing MkDocs in $site/tools"
    python3 -m venv --clear $site/tools
    $site/tools/bin/pip install -q --disable-pip-version-check -r $wanted
    npm install --prefix $site/tools --no-audit --no-fund --ignore-scripts --loglevel=error $worker
    echo "$(cat $wanted)$worker" >$site/tools/installed
}

# The types in crdt/ are described as a whole. Constructors, assignments and comparisons need no description.
build_cpp_reference() {
    doxygen docs/site/Doxyfile
    if grep -vE '/crdt/.* is not documented|\((variable|typedef|friend)\).* is not documented' $site/warnings |
        grep -vE 'Member ~?(\w+)\(.* dunlin(::\w+)*::\1 |Member operator='; then
        die "Correct this. A function is described by a /// comment, or in docs/site/reference.dox."
    fi
}

install_site_tools
rm -rf $site/files
mkdir -p $site/files/assets
cp $site/tools/node_modules/iframe-worker/shim/index.js $site/files/assets/iframe-worker.js
cp docs/site/wide.css $site/files/assets
build_cpp_reference
PATH=$top/$site/tools/bin:$PATH PYTHONDONTWRITEBYTECODE=1 NO_MKDOCS_2_WARNING=1 mkdocs build
if grep -rlE --include='*.html' '<(script|link|img)[^>]* (src|href)="(https?:)?//' build/docs; then
    die "These pages load something from the network. The site must work without one."
fi
say "Open $top/build/docs/index.html in a browser."
