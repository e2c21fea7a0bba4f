"""The change list: what applies have changed on each machine, kept for longer than their records.

``reading.py`` turns a record into the ``rows.py``, ``database.py`` stores and queries those rows,
and ``filling.py`` decides which records still have to be read. ``journals.py`` makes rows from the
journals of machines. Only ``database.py`` imports ``sqlite3``, so
import it only when there is something to write or to read.
"""
