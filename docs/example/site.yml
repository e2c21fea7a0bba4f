name: Museum
import: [browsers.yml, players.yml, signs.yml, exhibits.yml, windows.yml, projectors.yml]

# Change one machine, and go on only if it stays healthy for two minutes.
rollout:
  waves: [1, 25%, rest]
  soak: 2m
  max_failed: 0
