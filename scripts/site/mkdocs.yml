# The settings of the manual's site. build_site.py adds the paths and the navigation.
site_name: Troupe
use_directory_urls: false

theme:
  name: material
  font: false  # would load from another host
  features: [navigation.top, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Use the dark theme}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Use the light theme}

markdown_extensions:
  - tables
  - sane_lists
  - toc:
      permalink: true
      # The anchors that a git host gives to headings.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.tabbed:
      alternate_style: true
  - pymdownx.superfences:
      custom_fences:
        # Not the class "mermaid", for which the theme would load Mermaid from another host.
        - name: mermaid
          class: diagram
          format: !!python/name:pymdownx.superfences.fence_div_format
