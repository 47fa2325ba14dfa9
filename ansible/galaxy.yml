---
namespace: cairn
name: cairn
version: 0.4.0 # noqa: galaxy[version-incorrect]
readme: README.md
repository: ""
authors:
  - The Cairn authors
description: Installs and operates a Cairn distributed file system on Debian 12 and 13.
license:
  - Apache-2.0
tags:
  - storage
  - linux
build_ignore:
  - playbooks/roles
  - inventories/ca
