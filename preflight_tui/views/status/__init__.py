"""What is known about the machines between runs, for the home screen and ``status``."""
