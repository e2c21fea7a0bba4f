"""How a run went: the outcome for each machine, the problems and the warnings."""
