"""What the POSIX modules ``user`` and ``group`` need besides the account tools."""
