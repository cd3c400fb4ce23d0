---
# Continues although the damage that has stopped an earlier run remains. Set it with -e for one run; see
# docs/operations/change-check.md.
accept_damage: false
