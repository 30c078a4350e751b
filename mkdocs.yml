# The site that `./run docs` builds. Paths are those of the repository: see docs/site/source_pages.py.
site_name: dunlin
site_dir: build/docs
strict: true
use_directory_urls: false

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false
  icon:
    logo: material/bird
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: blue grey}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: blue grey}

extra:
  polyfills: [assets/iframe-worker.js] # lets the search work without a web server

extra_css: [assets/wide.css]

hooks: [docs/site/source_pages.py, docs/site/cpp.py]

plugins:
  - search:
      separator: '[\s\-,:!=\[\]()"`/<>]+|\.(?!\d)'
  - offline

markdown_extensions:
  - mdx_truly_sane_lists # lists are indented as on GitHub
  - pymdownx.highlight
  - pymdownx.superfences
  - tables
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # anchors as on GitHub

# These pages only point to their new places.
nav:
  - Home:
      - README.md
      - docs/README.md
      - docs/caveats.md
  - Tutorials:
      - docs/tutorials/concepts.md
      - docs/tutorials/python.md
      - docs/tutorials/django.md
      - docs/tutorials/cpp.md
      - docs/tutorials/shop.md
  - Guides:
      - docs/guides/install.md
      - Objects:
          - docs/guides/objects.md
          - docs/guides/rules.md
          - docs/guides/schema.md
          - docs/guides/queries.md
          - docs/guides/changes.md
          - docs/guides/spaces.md
          - docs/guides/testing.md
      - Coordination:
          - docs/guides/transactions.md
          - docs/guides/decisions.md
          - docs/guides/jobs.md
          - docs/guides/sharding.md
      - Only in Python:
          - docs/guides/python_web.md
          - docs/guides/python_hosts.md
          - docs/guides/django_sessions.md
      - Only in C++:
          - docs/guides/threads.md
          - docs/guides/own_types.md
          - docs/guides/dynamic.md
      - Browsers and scripts:
          - docs/guides/serve.md
          - docs/guides/javascript.md
          - docs/guides/collaboration.md
      - Recipes:
          - docs/guides/recipes/README.md
          - docs/guides/recipes/web_service.md
          - docs/guides/recipes/sessions.md
          - docs/guides/recipes/rate_limit.md
          - docs/guides/recipes/feature_flags.md
          - docs/guides/recipes/leaderboard.md
          - docs/guides/recipes/balance.md
          - docs/guides/recipes/run_once.md
          - docs/guides/recipes/chat.md
          - docs/guides/recipes/note.md
          - docs/guides/recipes/todo.md
  - Operating:
      - Running a cluster:
          - docs/operating/machines.md
          - docs/operating/cluster.md
          - docs/operating/tool.md
          - docs/operating/backups.md
          - docs/operating/archive.md
          - docs/operating/import.md
          - docs/operating/shards.md
          - docs/operating/deploy.md
          - docs/operating/disposable.md
          - docs/operating/upgrading.md
          - docs/operating/capacity.md
      - Finding a problem:
          - docs/operating/monitoring.md
          - docs/operating/inspector.md
          - docs/operating/troubleshooting.md
          - docs/operating/verify.md
  - Reference:
      - Python:
          - docs/reference/python_reference.md
          - docs/reference/python_fields.md
      - C++:
          - C++ reference: cpp/index.html
          - docs/reference/types.md
          - docs/reference/cpp_calls.md
      - Details of the guides:
          - docs/reference/objects.md
          - docs/reference/rules.md
          - docs/reference/queries.md
          - docs/reference/transactions.md
          - docs/reference/coordination.md
          - docs/reference/python_hosts.md
          - docs/reference/javascript.md
          - docs/reference/building.md
      - All languages:
          - docs/reference/options.md
          - docs/reference/commands.md
          - docs/reference/gateway.md
          - docs/reference/changes_by_name.md
          - docs/reference/errors.md
          - docs/reference/guarantees.md
          - docs/reference/places.md
          - docs/reference/limits.md
          - docs/reference/performance.md
          - CHANGELOG.md
  - Internals:
      - CONTRIBUTING.md
      - docs/architecture.md
      - docs/internals/life_of_a_change.md
      - docs/internals/adding_a_type.md
      - docs/internals/verification.md
      - docs/internals/conformance.md
      - Formats:
          - docs/internals/wire.md
          - docs/internals/disk.md
          - docs/internals/archive.md
          - docs/internals/formats.md
