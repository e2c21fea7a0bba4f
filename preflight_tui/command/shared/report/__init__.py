"""The report that ends the text output of a run.

It reads the model in ``views/results/model.py``. ``text`` words the report, and ``next_command``
says how to go on.
"""
