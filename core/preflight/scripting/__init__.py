"""What modules and transports share to write a target's scripts and read their output."""
