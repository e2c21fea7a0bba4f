"""The refreshes that keep the console's home screen and wall true.

The console decides what is due, and sends orders (``messages.py``) to one long-lived process. That
visits each machine in a task of its own (``visits.py``), and stores what it finds where every
other command does. The visits of one batch of orders share a reading of the project
(``sources.py``).
"""
