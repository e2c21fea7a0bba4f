"""Ask for passwords, take secrets from flags, and report new host keys."""
