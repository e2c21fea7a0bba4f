"""Ask the operator for a sudo password if none is stored, or sudo refuses the stored one.

    transport ─→ asker ─→ (worker) ─→ (link) ─→ questions ─→ a prompt
                 the run's processes            the console's, or the terminal's

A transport first tries sudo with the stored password, or without one, so a machine where that works
pays nothing. Otherwise the target's ``asker`` sends a need, gets a reply, tries it, and sends the
result. ``questions`` decides who gets which password, and when the operator is asked.

The password of an SSH login takes the same way, under the stricter rules of ``logins``. It is
looked up before the first attempt, because OpenSSH and fail2ban penalise failed logins.

These messages are not events, so they reach no record. A run without an operator asks nobody.
"""
