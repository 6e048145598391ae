# SPDX-License-Identifier: Apache-2.0
# scripts/site appends `nav`, which it derives from docs/README.md.
site_name: Hivemind
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: /project/
# Pages may link to files such as .github/workflows/test.yml.
exclude_docs: "!.*"
theme:
  name: material
  # The theme would load its fonts from Google.
  font: false
  features: [content.code.copy, navigation.footer, navigation.indexes, navigation.prune, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
plugins: [search, offline]
extra:
  # Without a script of this name, the offline plugin loads one from a CDN. scripts/site writes it.
  polyfills: [assets/iframe-worker.js]
markdown_extensions:
  - tables
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format ""}
