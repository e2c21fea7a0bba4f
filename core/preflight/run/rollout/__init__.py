"""Apply a change in waves, so that a bad one reaches one screen. See docs/guides/waves.md.

The five rules, and where each is decided:

1. All targets are checked first: :mod:`.turn`. The exception is in :mod:`.head_start`.
2. Each change goes to one target first: :mod:`.proof` within a rollout, and
   :mod:`.unhealthy_holders` across rollouts. :mod:`.changes` and :mod:`.versions` tell which
   changes are the same.
3. Targets that are already unhealthy go last: :mod:`.waves`.
4. A changed target that fails or ends unhealthy counts against the limit: :mod:`.judging`.
5. After a halt, the next rollout begins with the targets at which it stopped, and the others wait
   for them: :mod:`.halt_rules`. :mod:`.outcome` reads those targets from a rollout's events.

:mod:`.driver` runs the waves in the main process. Targets reach it only through :mod:`.gate`.
"""
