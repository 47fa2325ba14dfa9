---
cairn_mirrors: []
