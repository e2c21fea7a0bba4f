"""The frames that the engine and its plugins exchange."""
