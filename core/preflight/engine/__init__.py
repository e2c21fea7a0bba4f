"""The path from a command to a running plan.

::

    request = Request(playbook=Path("site.yml"))
    async with Engine(prepare(request)) as engine:
        engine.add_sink(print)
        exit_code = await engine.run()

1. A command turns its arguments into a :class:`preflight.request.Request`.
2. :mod:`.preparation` loads and validates the project and builds one plan per target, offline.
   :mod:`.bundle_preparation` does the same for a bundle.
3. :mod:`.lifecycle` decrypts the secrets, opens the state and the record, and starts any
   :mod:`.workers`. :mod:`.run_config` supplies each process with transports and modules.
4. :meth:`Engine.run` hands the plans to :mod:`preflight.run.runner`, which runs each target
   (``target_run``) and each of its tasks (``task_run``).

:mod:`.queries` loads the same parts for the commands that do not start a run.
"""
