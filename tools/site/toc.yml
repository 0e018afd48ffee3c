- name: Overview
  href: ../../README.md
- name: Manual
  href: ../../docs/
  topicHref: ../../docs/README.md
- name: Packages
  href: packages.md
- name: API reference
  href: ../../artifacts/site/metadata/
