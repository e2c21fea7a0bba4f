"""``watch``: passes that check the fleet, and the alerts that follow from them.

:mod:`.watcher` drives each pass through these steps:

1. :mod:`.schedule` decides who gets a :mod:`.visit`, and how long the pass waits. :mod:`.survey`
   makes the visits, in runs that :mod:`.playbook_check` turns into an :mod:`.observation`.
2. :mod:`.problems` follows each problem from pass to pass, as a state machine.
3. :mod:`.alerts` decides who is told what, in the words of :mod:`.messages`.
4. :mod:`.store` saves all that, and :mod:`.outbox` hands the messages to :mod:`.delivery`.
5. :mod:`.recording` adds the verdicts to the :mod:`.history`, which :mod:`.downtime` adds up.

:mod:`.metrics` serves those who leave alerting to Prometheus, and :mod:`.refresh` the home screen.
"""
