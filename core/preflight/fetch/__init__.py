"""Copy files from targets to the controller.

:mod:`.listing` asks a target which files a path stands for, :mod:`.destination` says where each
one lands, and :mod:`.download` streams them there. Small files travel together, in
:mod:`.packs`.
"""
