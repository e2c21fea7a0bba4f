"""What a built-in module is made of: its declaration, params, effects and check-and-apply cycle."""
