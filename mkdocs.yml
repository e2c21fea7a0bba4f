# The manual as a site: `uv run mkdocs build`. docs/website/hooks.py adds the navigation.
site_name: preflight
site_dir: build/site
strict: true
use_directory_urls: false
hooks: [docs/website/hooks.py]
exclude_docs: /website/

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false # the default fonts come from another host
  features: [content.code.copy, navigation.footer, navigation.prune, navigation.tabs]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }

markdown_extensions:
  - sane_lists
  - pymdownx.superfences:
      preserve_tabs: true
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } } # as on GitHub
