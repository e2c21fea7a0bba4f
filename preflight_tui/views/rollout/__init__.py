"""The waves and halts of a rollout."""
