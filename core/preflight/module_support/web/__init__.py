"""HTTP requests, from a target or from the controller."""
