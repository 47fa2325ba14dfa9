---
# Importing this empty task list makes the role's variables available to a play.
[]
