"""Fingerprint the tasks of a check, and hold a reviewed apply to those fingerprints.

A review keeps three rules: an unchanged review gives the result of a plain apply; it shows what
is known and says what is not; and anyone else's change is refused. They follow from one idea.
**The review saw the machine before any task ran, so a task that earlier ones can affect is compared
at that same point.** Any other task is compared in its turn.

1. The check gives each task a fingerprint of its inputs and of what it found (``task_review.py``).
   From the effects that modules declare, it also notes which earlier tasks can alter that
   (``forecast.py``). Such a task *waits*, and is shown as not yet known, even if it is in order.
2. If an approved task waits, builds on others (see below) or has an item that could not be checked,
   the apply begins with a *rehearsal*: the same check again, silently
   (``run/target/rehearsal.py``). An unchanged machine gives the same fingerprints, because it is
   the same code. Such a task that differs is refused there, with the tasks that it waits for
   (``target_review.py``).
3. In its turn, a task that does not wait must find what the review showed. One that waits has
   passed the rehearsal, so what it finds now counts as this run's work. It is held back if a task
   that it waits for was refused, and may not delete what appeared during a ``wait``
   (``wait_watch.py``). A command is also held back if it names a path of a refused task.
4. A built-in state module inspects once more right before each change, and any retry checks again.
   That must agree with what the task was allowed in step 3 (``change_gate.py``). A package may
   reuse its check. A command has no diff to compare, and a plugin's apply is not inspected.

An edit of a file whose earlier content is known, because this run writes it, does not wait but
*builds on* those tasks. The review shows its true diff, and it must find exactly that content.

A module may leave out of the comparison what makes no difference to the result
(``CheckResult.essential``). So an approved restart runs even if the update has ended the service.
"""
