# Zensical's settings. __main__.py copies them into the build folder, and adds the navigation.
site_name: preflight
docs_dir: site-pages
site_dir: site
use_directory_urls: false
extra_css: [site.css]

validation:
  invalid_links: true
  invalid_link_anchors: true

theme:
  font: false # the default fonts come from another host
  features: [content.code.copy, navigation.footer, navigation.prune, navigation.tabs]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }

markdown_extensions:
  - sane_lists
  - tables
  - pymdownx.superfences:
      preserve_tabs: true
  - toc:
      permalink: true
      slugify: { object: pymdownx.slugs.slugify, kwds: { case: lower } } # as on GitHub
