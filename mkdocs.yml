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
  - mkdocstrings:
      handlers:
        python:
          paths: [python]
          options:
            allow_inspection: false
            extensions: [docs/site/python.py]
            filters: ["!^_"]
            inherited_members: true
            members_order: source
            merge_init_into_class: true
            separate_signature: true
            show_bases: false
            show_if_no_docstring: true
            show_root_toc_entry: false
            show_signature_annotations: true
            show_source: false

markdown_extensions:
  - mdx_truly_sane_lists # lists are indented as on GitHub
  - pymdownx.highlight
  - pymdownx.superfences
  - tables
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # anchors as on GitHub

nav:
  - Home: README.md
  - Tutorials:
      - Concepts: docs/concepts.md
      - Python:
          - A service: docs/python_tutorial.md
          - docs/django.md
      - C++:
          - A service: docs/tutorial.md
          - docs/shop.md
  - Tasks:
      - docs/install.md
      - docs/schema.md
      - Python:
          - Basics: docs/python.md
          - Create, get and erase: docs/python_objects.md
          - Queries: docs/python_queries.md
          - Changing classes: docs/python_changes.md
          - Transactions: docs/transactions.md
          - Decisions: docs/python_decisions.md
          - Jobs: docs/python_jobs.md
          - Sharding: docs/python_sharding.md
          - Web applications: docs/python_web.md
          - Servers and task queues: docs/python_hosts.md
          - Testing: docs/python_testing.md
      - C++:
          - Basics: docs/using.md
          - docs/rules.md
          - docs/queries.md
          - docs/changes.md
          - Decisions: docs/decisions.md
          - Jobs: docs/jobs.md
          - Sharding: docs/sharding.md
          - Spaces: docs/spaces.md
          - docs/threads.md
          - docs/own_types.md
          - docs/dynamic.md
          - Testing: docs/testing.md
          - Recipes:
              - Overview: docs/recipes/README.md
              - docs/recipes/web_service.md
              - docs/recipes/sessions.md
              - docs/recipes/rate_limit.md
              - docs/recipes/feature_flags.md
              - docs/recipes/leaderboard.md
              - docs/recipes/balance.md
              - docs/recipes/run_once.md
              - docs/recipes/chat.md
              - docs/recipes/note.md
              - docs/recipes/todo.md
      - Running a cluster:
          - docs/operating.md
          - docs/tool.md
          - docs/backups.md
          - Import and export: docs/import.md
          - docs/operating_shards.md
          - docs/deploy.md
          - docs/disposable.md
          - docs/upgrading.md
          - docs/capacity.md
      - Finding a problem:
          - docs/monitoring.md
          - docs/inspector.md
          - docs/troubleshooting.md
          - Comparing nodes: docs/verify.md
      - Browsers and scripts:
          - docs/serve.md
          - docs/javascript.md
  - Reference:
      - Python:
          - Python reference: docs/python_reference.md
          - Fields: docs/python_fields.md
      - C++:
          - C++ reference: cpp/index.html
          - docs/types.md
      - All languages:
          - docs/options.md
          - docs/commands.md
          - docs/gateway.md
          - docs/changes_by_name.md
          - docs/errors.md
          - docs/guarantees.md
          - docs/limits.md
          - docs/performance.md
          - CHANGELOG.md
  - Internals:
      - CONTRIBUTING.md
      - docs/architecture.md
      - docs/life_of_a_change.md
      - docs/adding_a_type.md
      - docs/verification.md
      - docs/conformance.md
      - Formats:
          - Network: docs/wire.md
          - Data file: docs/disk.md
          - Fields: docs/formats.md
