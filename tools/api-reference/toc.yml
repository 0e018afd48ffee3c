- name: Packages
  href: index.md
- name: Namespaces
  href: ../../artifacts/api-reference/metadata/
